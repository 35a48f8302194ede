import { type Clock, systemClock } from './clock.js';

/** The delay before a retry: `firstMs` for retry 0, doubled for each further retry, and at most `maxMs`. */
export function exponentialDelay(retry: number, firstMs: number, maxMs: number): number {
  return Math.min(firstMs * 2 ** retry, maxMs);
}

/** Varies a delay by ±25 %, so that processes that failed together do not retry together. */
export function jittered(ms: number): number {
  return ms * (0.75 + 0.5 * Math.random());
}

interface SleepOptions {
  /** Ends the sleep early. */
  readonly signal?: AbortSignal;
  /** Whether the timer keeps the process alive; default `false`. Set it only while a caller awaits the outcome. */
  readonly keepAlive?: boolean;
  readonly clock?: Clock;
}

/** Resolves after `ms`, or as soon as the signal aborts. Never rejects. */
export function sleep(ms: number, { signal, keepAlive, clock = systemClock }: SleepOptions = {}): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };

    const timer = clock.setTimer(end, ms, keepAlive);
    signal?.addEventListener('abort', end);
    if (signal?.aborted) end();
  });
}
