import { warnOnce } from '../../../core/warnings/warn.js';

/** The consequence of a connection that the monitor cannot watch. */
export const UNWATCHED =
  'a statement such as COMMIT, or a query that is not awaited, can write outside the transaction';

/**
 * Checks the private members of a library that protect the application's data, and warns once if one is missing.
 *
 * @param paths Paths from `root`, such as `'session.client'`.
 * @param consequence What can go wrong without them, as a clause.
 * @returns whether all of them exist
 */
export function checkInternals(library: string, root: unknown, paths: readonly string[], consequence: string): boolean {
  const missing = paths.find((path) => !hasPath(root, path.split('.')));
  if (missing === undefined) return true;
  warnOnce(
    'fencing-missing-internal',
    `This version of ${library} has no \`${missing}\`, which fenced transactions rely on. This is unsafe: ${consequence}. ` +
      `Upgrade nestjs-locked, or use a version of ${library} that its manual lists as tested.`,
  );
  return false;
}

/** Does not call a getter at the end of the path. Some proxies hide their members from `in`. */
function hasPath(value: unknown, [name = '', ...rest]: readonly string[]): boolean {
  const owner = Object(value) as Readonly<Record<string, unknown>>;
  return rest.length > 0 ? hasPath(owner[name], rest) : name in owner || owner[name] !== undefined;
}
