import type { TimerQueue } from '../../util/timer-queue.js';
import type { ClockTimer } from '../../util/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../contract/deadline.js';

/** For one call whose answer was lost while others are answered. */
const LONGEST_CALL_MS = 30_000;

/**
 * The way to one cache. It fails when nothing has been answered for 2 s. A bound on each call would do harm: when thousands ask at once
 * they wait for longer, and nobody may take that for a cache that is away.
 */
export class CacheWatchdog {
  /** How calls that are under way can be ended, and when they began; the oldest one first. */
  readonly #calls = new Map<(error: Error) => void, number>();
  #heardAt = 0;
  #alarm: ClockTimer | undefined;

  constructor(private readonly clock: TimerQueue) {}

  call<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const since = this.clock.mono();
      if (this.#calls.size === 0) this.#heardAt = since;
      this.#calls.set(reject, since);
      this.#alarm ??= this.#watch(since + OPERATION_TIMEOUT_MS);
      const end = (): void => {
        this.#heardAt = this.clock.mono();
        this.#calls.delete(reject);
        if (this.#calls.size > 0) return;
        this.#alarm?.cancel();
        this.#alarm = undefined;
      };
      work().finally(end).then(resolve, reject);
    });
  }

  #watch(at: number): ClockTimer {
    return this.clock.at(at, () => this.#look(), { afterIo: true });
  }

  #look(): void {
    const now = this.clock.mono();
    const isSilent = now - this.#heardAt >= OPERATION_TIMEOUT_MS;
    for (const [reject, since] of this.#calls) {
      if (!isSilent && now - since < LONGEST_CALL_MS) break;
      this.#calls.delete(reject);
      reject(new Error(`The cache has given no answer for ${String(Math.round(now - since))} ms.`));
    }
    this.#alarm = this.#calls.size > 0 ? this.#watch(now + OPERATION_TIMEOUT_MS / 4) : undefined;
  }
}
