import type { QueryRunner } from 'typeorm';
import { LockBackendError, type LockErrorContext } from '../../core/contract/errors.js';
import { sleep } from '../../core/util/retry.js';

/** Longer than a pool that is only busy keeps anybody waiting. */
const PATIENCE_MS = 30_000;
const LOOK_EVERY_MS = 250;

/**
 * Waits for a connection of the application's pool. Where transactions have them all, and wait themselves for this one, it would
 * never come.
 *
 * @param mayWait whether a connection is still of any use; what it throws ends the wait too
 * @throws LockBackendError when the pool has none to give
 */
export async function connectFromPool(
  runner: QueryRunner,
  mayWait: () => boolean,
  context: LockErrorContext,
): Promise<void> {
  const until = performance.now() + PATIENCE_MS;
  const connection = { isThere: false };
  const connected = runner.connect().then(() => {
    connection.isThere = true;
  });
  try {
    while (!connection.isThere && performance.now() < until && mayWait()) {
      const round = new AbortController();
      const pause = sleep(LOOK_EVERY_MS, { signal: round.signal, keepAlive: true });
      await Promise.race([connected, pause]).finally(() => {
        round.abort();
      });
    }
    if (!connection.isThere) throw new Error('no connection came free');
  } catch (error) {
    // One that comes later goes back at once. Released before it has come, it would never go back.
    void connected.then(() => runner.release()).catch(() => undefined);
    throw isOfPool(error) ? exhausted(error, context) : error;
  }
}

/** Servers and networks give their errors a code; what a pool says by itself has none. */
function isOfPool(error: unknown): boolean {
  return error instanceof Error && !('code' in error);
}

function exhausted(cause: unknown, context: LockErrorContext): LockBackendError {
  const message =
    "The application's pool of database connections gave none: transactions use them all. Take the lock outside of other " +
    'transactions, or enlarge the pool.';
  return new LockBackendError(message, { ...context, outcome: 'not-applied', transient: true, cause });
}
