import type { BackendClient } from '../../backend/backend-client.js';
import { RequestLimiter } from '../../backend/request-limiter.js';
import { LockBackendError } from '../../contract/errors.js';
import type { Clock } from '../../time/clock.js';

const MAX_RUNNING = 32;

/** Calls `send` when few enough other requests are in flight. */
export type LimitRequest = <T>(key: string, send: () => Promise<T>) => Promise<T>;

/**
 * Creates a limit on the requests for claims that are in flight. A request waits for as long as those ahead of it
 * succeed. When one fails, all requests that have waited for longer than the operation timeout fail too. Otherwise a
 * backend that hangs would cost the last request many timeouts.
 *
 * `getClaims()` has one limit, and the other claim methods share a second one.
 */
export function createClaimLimit(client: BackendClient, clock: Clock): LimitRequest {
  const limiter = new RequestLimiter(clock, MAX_RUNNING);

  return <T>(key: string, send: () => Promise<T>): Promise<T> => {
    const sendOrFailOthers = async (): Promise<T> => {
      try {
        return await send();
      } catch (error) {
        if (error instanceof LockBackendError) limiter.rejectOverdue(client.timeoutMs, error);
        throw error;
      }
    };

    return limiter.run(sendOrFailOthers, { createOverdueError: (cause) => createOverdueError(client, key, cause) });
  };
}

function createOverdueError({ timeoutMs, backend }: BackendClient, key: string, cause: LockBackendError): Error {
  const message = `A request for a claim was not sent within ${String(timeoutMs)} ms, and an earlier one has failed. ${cause.message}`;
  const context = { key, backend: backend.name, transient: cause.transient, cause };
  // The call may have written in an earlier attempt.
  return new LockBackendError(message, { ...context, outcome: 'unknown' });
}
