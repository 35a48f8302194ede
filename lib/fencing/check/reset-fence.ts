import { toStoreKey } from '../../core/contract/key.js';
import { type FenceExecutor, createStatementRunner } from './executor.js';
import { validateFenceOptions, type FenceOptions } from './fence.options.js';
import { createFenceStatements } from './fence.statements.js';
import { validateBackendKind } from './parse-fencing-token.js';

/**
 * Resets the stored fencing token of a key. Use it after moving the key to another kind of backend, or after restoring
 * a backend whose clock is behind, so that its new tokens are too low.
 *
 * To move a key:
 *
 * 1. Switch every process to the new backend for this key.
 * 2. Call `resetFence()` with the kind of the new backend.
 *
 * Before step 2, the fencing check rejects tokens from the new backend with a `LockUsageError`. After step 2, it
 * rejects tokens from the old backend. The two kinds are never accepted at the same time, because the reset is a single
 * statement on the row that every fenced transaction locks. The reset waits for any transaction that has already passed
 * the check.
 *
 * After a restore, the backend kind stays the same. Stop the old holders before the reset, because their higher tokens
 * would still be accepted.
 *
 * @param resource The full key, including the namespace (`lease.storeKey`).
 * @param backend The backend kind to accept from now on (`lease.backend`).
 * @param execute Runs the statement, either in its own transaction or outside any transaction.
 * @throws LockKeyError, LockUsageError or LockOptionsError if an argument is invalid. Database errors are rethrown
 * unchanged.
 */
export async function resetFence(
  resource: string,
  backend: string,
  execute: FenceExecutor,
  options: FenceOptions,
): Promise<void> {
  const statements = createFenceStatements(validateFenceOptions(options));
  await createStatementRunner(execute)(statements.reset(toStoreKey('', resource), validateBackendKind(backend)));
}
