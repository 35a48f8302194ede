import type { QueryRunner } from 'typeorm';
import { LockBackendError, type LockErrorContext } from '../../../core/contract/errors.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';

/** The SQLSTATE with which PostgreSQL closes a connection after `idle_in_transaction_session_timeout`. */
const IDLE_IN_TRANSACTION_TIMEOUT = '25P03';

/** The subset of the pg client that this module uses. */
interface PostgresClient {
  on(event: 'error', listener: (error: unknown) => void): unknown;
  removeListener(event: 'error', listener: (error: unknown) => void): unknown;
}

/**
 * Calls `run`, which completes an open PostgreSQL transaction, and reports an idle timeout as a `LockBackendError`.
 *
 * When the server closes the connection, TypeORM discards the reason and fails later calls with "already released".
 * This function therefore watches the connection for the server's own error code. Without that code, for example after
 * a network failure, errors are rethrown unchanged. So are errors that the timeout did not cause.
 */
export async function explainIdleTimeout<T>(
  { runner, timeoutMs }: { readonly runner: QueryRunner; readonly timeoutMs: number },
  context: LockErrorContext,
  run: () => Promise<T>,
): Promise<T> {
  const state = { hasTimedOut: false };
  const errorsSinceTimeout = new Set<unknown>();
  const recordError = (error: unknown): void => {
    state.hasTimedOut ||= unwrapDriverError(error).code === IDLE_IN_TRANSACTION_TIMEOUT;
    if (state.hasTimedOut) errorsSinceTimeout.add(error);
  };

  // pg normally emits the server's error as an event. If the event loop was blocked and a query was sent before the
  // error was read, pg fails that query instead.
  const client = (await runner.connect()) as PostgresClient;
  client.on('error', recordError);
  const send = runner.query.bind(runner) as (...args: unknown[]) => Promise<unknown>;
  const query = (...args: unknown[]): Promise<unknown> =>
    send(...args).catch((error: unknown) => {
      recordError(error);
      throw error;
    });
  Object.assign(runner, { query });

  try {
    return await run();
  } catch (error) {
    if (!state.hasTimedOut || !(errorsSinceTimeout.has(error) || isRunnerReleasedError(error))) throw error;
    throw new LockBackendError(
      `The fenced transaction was idle for over ${String(Math.floor(timeoutMs))} ms (the lease length) and was rolled back by PostgreSQL. ` +
        'Move slow work, such as HTTP calls, out of the transaction, or use a longer `lease`.',
      { ...context, outcome: 'not-applied', cause: error },
    );
  } finally {
    client.removeListener('error', recordError);
  }
}

/** Some EntityManager methods throw this error without calling the runner. It has no code, so match the message. */
export function isRunnerReleasedError(error: unknown): boolean {
  return error instanceof Error && /query runner (was )?already released/i.test(error.message);
}
