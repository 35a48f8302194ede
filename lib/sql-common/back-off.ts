import { exponentialDelay, jittered, sleep } from '../core/time/retry.js';

/** The first retries after a conflict only yield to the event loop: most transactions hold a row lock for a few µs. */
const IMMEDIATE_RETRIES = 8;
const MAX_CONFLICT_DELAY_MS = 16;
/** Retries after a connection failure are slower, because they cannot bring the server back sooner. */
const FIRST_RECONNECT_DELAY_MS = 10;
const MAX_RECONNECT_DELAY_MS = 250;

/**
 * Waits before a retry after a conflict (`conflict`) or a connection failure (`connection`). Keeps the process alive, because a
 * caller awaits the outcome.
 */
export function backOff(
  failedAttempts: number,
  kind: 'conflict' | 'connection' = 'conflict',
  maxMs = Infinity,
): Promise<void> {
  if (kind === 'conflict' && failedAttempts <= IMMEDIATE_RETRIES) {
    return new Promise((resolve) => setImmediate(resolve));
  }

  const delayMs =
    kind === 'connection'
      ? exponentialDelay(failedAttempts - 1, FIRST_RECONNECT_DELAY_MS, MAX_RECONNECT_DELAY_MS)
      : exponentialDelay(failedAttempts - IMMEDIATE_RETRIES - 1, 1, MAX_CONFLICT_DELAY_MS);
  return sleep(Math.min(jittered(delayMs), maxMs), { keepAlive: true });
}
