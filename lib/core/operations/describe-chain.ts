/* What the dashboard and the command line say about a blocking chain. The page bundles this file, so it imports only types. */

import type { HolderInfo } from './lock-info.js';

type Links = readonly { readonly holder?: Partial<Pick<HolderInfo, 'revocation'>> | undefined }[];

/** A heartbeat shows that a key was requested under a lease, but not whether the holder awaits that request. */
export function explainCycle(links: Links): string {
  return links.length === 1
    ? 'This holder has requested its own key. That is a deadlock only if it awaits the request.'
    : "These holders have requested each other's keys. That is a deadlock only if each one awaits its request.";
}

/** A revoked grant stays in its cycle for up to one lease, during which a second operator could revoke the other side. */
export function describePendingRevocation(links: Links): string | undefined {
  if (!links.some(({ holder }) => holder?.revocation)) return undefined;
  return 'A grant of this cycle is already being revoked. Wait until its key has passed on before you revoke another.';
}

/** A heartbeat has the waits of all readers of a grant, but the name of only one. */
export function describeOtherReaders({
  callers,
  waitsFor,
}: Pick<HolderInfo, 'callers' | 'waitsFor'>): string | undefined {
  return callers > 1 && waitsFor.length > 1 ? 'or another reader in that process' : undefined;
}
