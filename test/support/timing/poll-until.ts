import { setTimeout as pause } from 'node:timers/promises';

const POLL_INTERVAL_MS = 10;

/**
 * Polls until `condition` returns true. Use it for state changes that emit no event. An error counts as false, except
 * for a failed `expect`, which is rethrown immediately.
 * @throws Error with the description on timeout. If the last poll threw an error, that error is the cause.
 */
export async function pollUntil(
  description: string,
  condition: () => Promise<boolean>,
  timeoutMs = 20_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let cause: unknown;
  while (performance.now() < deadline) {
    try {
      if (await condition()) return;
      cause = undefined;
    } catch (error) {
      if (typeof error === 'object' && error !== null && 'matcherResult' in error) throw error;
      cause = error;
    }
    await pause(POLL_INTERVAL_MS);
  }
  throw new Error(`Timed out after ${timeoutMs} ms while waiting until: ${description}`, { cause });
}
