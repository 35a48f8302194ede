import { LockUsageError } from '../../core/contract/errors.js';
import type { FenceStatements } from './fence.statements.js';
import type { FencingToken } from './fencing-token.js';
import type { Statement } from './statement.js';
import { rejectStaleToken } from './stale-token.js';

/** Runs a statement in the fenced transaction and returns the number of affected rows. */
type Run = (statement: Statement) => Promise<number>;

/**
 * Runs the fencing check for each token in the given order, using only row counts. "Raising" a fence stores the token in
 * the key's row, which succeeds only if the stored token is not higher.
 *
 * @throws StaleTokenError if a row stores a higher token
 * @throws LockUsageError if a row belongs to a different kind of backend
 */
export async function raiseFences(
  fences: readonly FencingToken[],
  statements: FenceStatements,
  run: Run,
): Promise<void> {
  for (const fence of fences) {
    if (await tryRaise(fence, statements, run)) continue;
    await run(statements.insert(fence));
    if (await tryRaise(fence, statements, run)) continue;
    throw createBackendMismatchError(fence);
  }
}

export function describeBackendMismatch(backend: string): string {
  return (
    `This key is fenced by tokens from a different kind of backend than '${backend}'. ` +
    'If you moved only this key to another backend, call resetFence(). If you moved all keys, reset all fences at once, ' +
    'as in "Move the locks" in nestjs-locked/docs/operations/maintenance.md.'
  );
}

export function createBackendMismatchError(fence: FencingToken): LockUsageError {
  const message =
    `${describeBackendMismatch(fence.backend)} ` +
    'If you use guard(), also check that `execute` returns the number of affected rows.';
  return new LockUsageError(message, { key: fence.storeKey, backend: fence.backend });
}

/** Returns `false` if the key's row is missing or belongs to a different kind of backend. */
async function tryRaise(fence: FencingToken, statements: FenceStatements, run: Run): Promise<boolean> {
  if ((await run(statements.raise(fence))) > 0) return true;
  // Test for a higher token explicitly. A row that was inserted after the first UPDATE does not imply a newer holder.
  if ((await run(statements.detectStale(fence))) === 0) return false;
  throw rejectStaleToken(fence);
}
