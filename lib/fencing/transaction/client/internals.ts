// Checks that the private members of another library, on which fenced transactions rely, still exist in the installed
// version. A missing one becomes a "finding": a problem that is recorded for the client, and that `strict` refuses in
// each of its transactions.

import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { getFindings, type StrictMode } from '../../../core/diagnostics/strict-mode.js';
import { warnOnce } from '../../../core/warnings/warn.js';

/** The consequence of a connection that the monitor cannot watch. */
export const UNWATCHED =
  'a statement such as COMMIT, or a query that is not awaited, can write outside the transaction';

const inspectedClient = new ContextSlot<object>();

/** Records each member that {@link checkInternals} misses during `work` as a finding of `client`, for `strict` to refuse. */
export function recordMissingInternals<T>(client: object, work: () => T): T {
  return inspectedClient.run(client, work);
}

/**
 * Runs a transaction's callback, and refuses the findings of its client before and after that. Some members can be checked
 * only in a transaction, or once the callback uses them.
 */
export async function runUnlessUnsafe<T>(
  client: object,
  strict: StrictMode | undefined,
  work: () => Promise<T>,
): Promise<T> {
  strict?.checkFindings(client);
  const result = await work();
  strict?.checkFindings(client);
  return result;
}

/**
 * Checks the private members of a library that protect the application's data, and warns once if one is missing. It never
 * throws, because its caller may be in the middle of a change.
 *
 * @param paths Paths from `root`, such as `'session.client'`.
 * @param consequence What can go wrong without them, as a clause.
 * @returns whether all of them exist
 */
export function checkInternals(library: string, root: unknown, paths: readonly string[], consequence: string): boolean {
  const missing = paths.find((path) => !hasPath(root, path.split('.')));
  if (missing === undefined) return true;
  const message =
    `This version of ${library} has no \`${missing}\`, which fenced transactions rely on. This is unsafe: ${consequence}. ` +
    `Upgrade nestjs-locked, or use a version of ${library} that its manual lists as tested.`;
  const client = inspectedClient.getStore();
  if (client) getFindings(client).set('fencing-missing-internal', message);
  warnOnce('fencing-missing-internal', message);
  return false;
}

/** Does not call a getter at the end of the path. Some proxies hide their members from `in`. */
function hasPath(value: unknown, [name = '', ...rest]: readonly string[]): boolean {
  const owner = Object(value) as Readonly<Record<string, unknown>>;
  return rest.length > 0 ? hasPath(owner[name], rest) : name in owner || owner[name] !== undefined;
}
