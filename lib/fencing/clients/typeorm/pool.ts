import type { QueryRunner } from 'typeorm';
import { LockBackendError, type LockErrorContext, RUN_IN_GROUPS } from '../../../core/contract/errors.js';
import { startWatchdog } from '../../../core/time/watchdog.js';
import { getDataSource } from './data-source.js';

/** Also ends a wait in a queue that still moves, so that an overloaded pool does not keep every caller's key locked. */
const CONNECT_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 250;
/** The messages with which this file, pg and mysql2 report that no connection of the pool became free. */
const POOL_EXHAUSTED =
  /^(Timed out waiting for a connection|timeout exceeded when trying to connect|No connections available|Queue limit reached)/;

/**
 * Obtains a connection from the application's pool, with a timeout. Without the timeout, the call would hang forever if
 * all connections were held by transactions that are themselves waiting for this one.
 *
 * @param mayWait Returns whether to keep waiting. It may also throw to abort the wait.
 * @throws LockBackendError if no connection becomes available in time
 */
export function connectFromPool(
  runner: QueryRunner,
  mayWait: () => boolean,
  context: LockErrorContext,
): Promise<unknown> {
  const deadline = performance.now() + CONNECT_TIMEOUT_MS;
  const wasInitialized = getDataSource(runner).isInitialized;
  return new Promise((resolve, reject) => {
    const connecting = runner.connect();
    let stopPolling: (() => void) | undefined;
    const fail = (error: Error): void => {
      stopPolling?.();
      reject(toConnectError(error, context));
    };

    const poll = (): void => {
      try {
        if (performance.now() >= deadline || !mayWait()) {
          throw new Error('Timed out waiting for a connection from the pool.');
        }

        // A pool of pg that has ended never answers its waiters.
        if (wasInitialized && !getDataSource(runner).isInitialized) throw createDestroyedError(context);
        stopPolling = startWatchdog(POLL_INTERVAL_MS, poll, true);
      } catch (error) {
        // Release a late connection when it arrives. Releasing the runner before then would leak the connection.
        void connecting.then(() => runner.release()).catch(() => undefined);
        fail(error as Error);
      }
    };

    connecting.then((connection) => {
      stopPolling?.();
      resolve(connection);
    }, fail);
    poll();
  });
}

/** Errors with a `code`, such as those of the server, are diagnosed later. Those of the driver and its pool have none. */
function toConnectError(cause: Error, context: LockErrorContext): Error {
  if (!(cause instanceof Error) || 'code' in cause) return cause;
  const message = POOL_EXHAUSTED.test(cause.message)
    ? "No connection became available in the DataSource's pool in time. " +
      `${RUN_IN_GROUPS} If this call is inside another transaction, acquire the lock outside it. ` +
      'Otherwise look for slow transactions, or increase `poolSize`.'
    : 'The DataSource could not open a connection. Check that the database, and any proxy in front of it, accepts ' +
      "connections, and see the error's `cause`.";
  return new LockBackendError(message, { ...context, outcome: 'not-applied', transient: true, cause });
}

function createDestroyedError(context: LockErrorContext): LockBackendError {
  const message = 'The DataSource was destroyed while the transaction waited for a connection.';
  return new LockBackendError(message, { ...context, outcome: 'not-applied' });
}
