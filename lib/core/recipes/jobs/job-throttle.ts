import { RequestLimiter } from '../../backend/request-limiter.js';
import type { LockerContext } from '../../lease/context.js';

const DEFAULT_BURST_LIMIT = 32;

/**
 * Limits the requests for job records that are in flight, so that thousands of jobs with the same tick do not occupy the
 * backend. The wait has no timeout: a job may be late, but must not fail because of the jobs ahead of it.
 *
 * The scheduled jobs of one Locker share these throttles. `starts` is for the requests before a run, and `ends` for
 * those that record its end. An end therefore never waits behind jobs that are starting. `once()`, `runNow()` and
 * `jobStatus()` have a caller, and use neither.
 *
 * Each throttle admits 32 requests by default, 512 on Redis, and half of `poolSize`, rounded up, on a SQL server. A job
 * that holds its lock goes first, and a stopped job bypasses the throttle of the ends. The check of each job at startup
 * counts as a start. Running callbacks are not limited.
 */
export interface JobThrottles {
  readonly starts: RequestLimiter;
  readonly ends: RequestLimiter;
}

export function createJobThrottles({ client, clock }: LockerContext): JobThrottles {
  const limit = client.backend.marks?.burstLimit ?? DEFAULT_BURST_LIMIT;
  return { starts: new RequestLimiter(clock, limit), ends: new RequestLimiter(clock, limit) };
}

/** Like `throttle.run`, but sends without waiting for its turn as soon as `signal` has aborted. */
export async function runOrBypass<T>(
  throttle: RequestLimiter,
  send: () => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (signal?.aborted) return await send();
  let sending: Promise<T> | undefined;
  return await throttle.run(() => (sending = send()), { signal }).catch(() => sending ?? send());
}
