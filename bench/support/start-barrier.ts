import { once } from 'node:events';
import { monotonicMs, untilMonotonic } from './monotonic.js';

/** Time for the start message to reach all processes. */
const START_DELAY_MS = 100;

/** Lets processes load and connect at their own pace, and then start measuring at the same instant. */
export class StartBarrier {
  /** Resolves to the start time, in monotonic ms, when all processes have arrived. */
  readonly startAt: Promise<number>;
  readonly #failure = new AbortController();
  /** Aborts when one of the processes has failed. */
  readonly failed: AbortSignal = this.#failure.signal;
  #resolve: ((startAt: number) => void) | undefined;

  constructor(private pending: number) {
    this.startAt = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  fail(): void {
    this.#failure.abort();
  }

  arrive(): void {
    if (--this.pending === 0) this.#resolve?.(monotonicMs() + START_DELAY_MS);
  }
}

/**
 * Called in a child process when it is ready. Waits for the other processes, and then until the start time.
 *
 * @returns the start time, in monotonic ms
 */
export async function waitForStart(): Promise<number> {
  const startMessage = once(process, 'message');
  process.send?.({ ready: true });
  const [startAt] = (await startMessage) as [number];
  await untilMonotonic(startAt);
  return startAt;
}
