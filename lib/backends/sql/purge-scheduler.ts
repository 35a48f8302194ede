import { type ClockTimer, systemClock } from '../../core/util/clock.js';
import { jittered } from '../../core/util/retry.js';

const SCAN_INTERVAL_MS = 60 * 60 * 1000;
const SLICE_INTERVAL_MS = 250;

/**
 * Scans a table about once an hour, one slice at a time, and deletes obsolete rows. It never keeps the process alive.
 */
export class PurgeScheduler {
  #timer: ClockTimer | undefined;

  /**
   * @param purge purges the slice after the given key, and returns the slice's last key, or `undefined` at the end of
   * the table
   */
  constructor(private readonly purge: (after: string) => Promise<string | undefined>) {}

  start(firstScanMs = jittered(SCAN_INTERVAL_MS)): void {
    this.stop();
    this.#schedule('', firstScanMs);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(after: string, delayMs: number): void {
    const timer = systemClock.setTimer(() => void this.#purgeSlice(after, timer), delayMs);
    this.#timer = timer;
  }

  async #purgeSlice(after: string, timer: ClockTimer): Promise<void> {
    // A failure only ends this scan. If the database has a problem, lock calls report it.
    const cursor = await this.purge(after).catch(() => undefined);
    if (this.#timer !== timer) return;
    if (cursor === undefined) this.#schedule('', jittered(SCAN_INTERVAL_MS));
    else this.#schedule(cursor, SLICE_INTERVAL_MS);
  }
}
