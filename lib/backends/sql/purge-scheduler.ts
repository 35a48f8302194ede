import { type ClockTimer, systemClock } from '../../core/time/clock.js';
import { jittered, sleep } from '../../core/time/retry.js';
import type { Awaitable } from './table/lock-table.js';

const FIRST_SCAN_MS = 30_000;
const SCAN_INTERVAL_MS = 60 * 60 * 1000;
const SLICE_INTERVAL_MS = 250;
/** How long an unfinished first scan may delay the shutdown. */
const FINISH_TIMEOUT_MS = 250;

/** Purges the slice after the given key. Returns the slice's last key, or `undefined` at the end of the table. */
type PurgeSlice = (after: string) => Awaitable<string | undefined>;

/**
 * Scans a table one slice at a time, and deletes obsolete rows: soon after the start, and then about once an hour. It
 * never keeps the process alive.
 *
 * A short-lived process may end before its first scan does. That scan therefore continues briefly at shutdown. It also
 * begins at a key that the process has used, so that such processes do not all scan only the first rows of the table.
 *
 * Obsolete rows are the expired rows of the marks table, and lock rows that have been free for a day. Fencing tokens
 * still increase after a purge, because they follow the server's clock. A scan reads 200 rows four times per second. A
 * script that runs for less than 30 s purges only if it calls `app.close()` or `locker.close()`, which then takes a
 * little longer.
 */
export class PurgeScheduler {
  #timer: ClockTimer | undefined;
  #scan: Scan | undefined;
  #isFirstScan = true;

  /** @param getUsedKey returns a key that this process has used, if any */
  constructor(
    private readonly purge: PurgeSlice,
    private readonly getUsedKey: () => string | undefined = () => undefined,
  ) {}

  start(firstScanMs = jittered(FIRST_SCAN_MS)): void {
    this.stop();
    this.#schedule(firstScanMs);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Stops the schedule. If this process has used a key and its first scan is unfinished, continues that scan for a
   * short time, without pauses.
   *
   * @param purge makes one attempt on the connection that is about to close
   */
  async finish(purge: PurgeSlice): Promise<void> {
    this.stop();
    if (!this.#isFirstScan || this.getUsedKey() === undefined) return;
    const deadline = systemClock.mono() + FINISH_TIMEOUT_MS;
    const ended = new AbortController();

    const scanUntilDeadline = async (): Promise<void> => {
      let hasMore = true;
      // SQLite is synchronous, so the timer below cannot end this loop.
      while (hasMore && !ended.signal.aborted && systemClock.mono() < deadline) hasMore = await this.#purgeSlice(purge);
    };

    await Promise.race([scanUntilDeadline(), sleep(FINISH_TIMEOUT_MS, { signal: ended.signal })]);
    ended.abort();
  }

  #schedule(delayMs: number): void {
    const onTimer = async (): Promise<void> => {
      const hasMore = await this.#purgeSlice(this.purge);
      if (this.#timer === timer) this.#schedule(hasMore ? SLICE_INTERVAL_MS : jittered(SCAN_INTERVAL_MS));
    };

    const timer = systemClock.setTimer(() => void onTimer(), delayMs);
    this.#timer = timer;
  }

  /** @returns whether the scan has more slices */
  async #purgeSlice(purge: PurgeSlice): Promise<boolean> {
    this.#scan ??= new Scan((this.#isFirstScan ? this.getUsedKey() : undefined) ?? '');
    // A failure only ends this scan. If the database has a problem, lock calls report it.
    if (await this.#scan.advance(purge).catch(() => false)) return true;
    this.#scan = undefined;
    this.#isFirstScan = false;
    return false;
  }
}

/** One pass over a table. If it begins in the middle, it starts again from the first row when it reaches the end. */
class Scan {
  #restarts: boolean;

  constructor(private after: string) {
    this.#restarts = after !== '';
  }

  /** Purges the next slice, and returns whether there are more. */
  async advance(purge: PurgeSlice): Promise<boolean> {
    const last = await purge(this.after);
    this.after = last ?? '';
    if (last !== undefined) return true;
    const restarts = this.#restarts;
    this.#restarts = false;
    return restarts;
  }
}
