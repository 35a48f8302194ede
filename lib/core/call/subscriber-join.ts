/*
 * Warns about a reentrant call in the subscriber of a locked Observable. The subscriber runs in the Observable's async
 * context, so its call joins the lease, but the Observable does not wait for that call.
 */

import { getLeaseScope, isFollowUpOf, searchHeld } from '../lease/lease-scope.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { describeCaller } from '../operations/describe-lock.js';
import { quote } from '../util/record-text.js';
import { warn } from '../warnings/warn.js';

const MAX_WARNINGS = 100;

const emittingCalls = new WeakSet<readonly InternalLease[]>();

/** Records that the Observable of the current call is running, until the returned function is called. */
export function markCallEmitting(): () => void {
  const leases = getLeaseScope()?.leases ?? [];
  emittingCalls.add(leases);
  return () => void emittingCalls.delete(leases);
}

/** Checks the reentrant calls of one Locker, and warns once per method. */
export class SubscriberJoinDetector {
  readonly #warnedMethods = new Set<string>();

  /** Checks a call that has just started, in the async context of its caller. */
  check(joined: InternalLease, method: string): void {
    if (this.#warnedMethods.has(method) || this.#warnedMethods.size >= MAX_WARNINGS) return;
    if (!isBesideObservable(joined)) return;

    this.#warnedMethods.add(method);
    warn(
      'reentrancy-subscriber-joined',
      `The lease on ${quote(joined.storeKey)} was joined by ${describeCaller(joined.settings)} in the subscriber of a locked Observable that has not ended, so both may run at the same time. To run them in turn, put \`toArray(), concatAll()\` before that step. If they may overlap, set \`reentrant: true\` on the subscriber's call.`,
    );
  }
}

function isBesideObservable(joined: InternalLease): boolean {
  const holder = searchHeld((scope) => (scope.leases.some((lease) => joined.isNestedIn(lease)) ? scope : undefined));
  return holder !== undefined && emittingCalls.has(holder.leases) && isFollowUpOf(holder);
}
