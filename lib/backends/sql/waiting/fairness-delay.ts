import { systemClock } from '../../../core/time/clock.js';
import type { Awaitable, RowStatus } from '../table/lock-table.js';
import { jittered, sleep } from '../../../core/time/retry.js';
import { basePollIntervalMs } from './poll-schedule.js';
import { ExpiringMap } from '../../../core/time/expiring-map.js';

/** The fixed part of the delay. */
const BASE_DELAY_MS = 5;
/**
 * The number of round trips that a waiter needs to receive a notification, read the row and acquire the key. The
 * duration of the release serves as the estimate of one round trip.
 */
const ROUND_TRIPS = 4;
const POLL_INTERVAL_MS = 1;
/** For this long after this process hands a key to a waiter, an attempt to acquire it would almost certainly fail. */
const JUST_QUEUED_MS = 5;

interface Delay {
  readonly last: bigint;
  readonly until: number;
}

/**
 * Stops a process from immediately taking back a key that other processes are waiting for.
 *
 * The process that has just released a key is the first to know that it is free, so it would win every race and starve
 * the others. When a release finds a wait marker (a value that waiters write to the key's row), this process therefore
 * delays its next attempt on that key. It polls the row, and continues as soon as the row's last fencing token has
 * increased, which proves that another process got the key.
 *
 * The delay is bounded by the time that a waiter needs to react: a few round trips plus one poll interval. It applies
 * once per release, so a crashed waiter cannot block the key. No delay is needed if the release hands the key directly
 * to a queued waiter.
 */
export class FairnessDelay {
  readonly #delays = new ExpiringMap<Delay>();
  readonly #justQueued = new ExpiringMap<true>();

  /**
   * Starts the delay after a release that found a wait marker.
   *
   * @param last the last token of the released hold
   * @param heldMs how long the key was held, which determines how often the waiters poll
   * @param releaseMs how long the release took
   */
  start(key: string, last: bigint, heldMs: number, releaseMs: number): void {
    // The round-trip part is capped, because one very slow reply says little about the next.
    const reactionMs = BASE_DELAY_MS + Math.min(ROUND_TRIPS * releaseMs, 10 * BASE_DELAY_MS);
    const until = systemClock.mono() + jittered(reactionMs) + jittered(basePollIntervalMs(heldMs));
    this.#delays.set(key, { last, until }, until);
  }

  has(key: string): boolean {
    return this.#delays.has(key);
  }

  /** Resolves when another process has acquired the key, the delay has passed, or the signal aborts. */
  async wait(key: string, readStatus: () => Awaitable<RowStatus | undefined>, signal: AbortSignal): Promise<void> {
    const delay = this.#delays.take(key);
    if (delay === undefined) return;

    while (systemClock.mono() < delay.until && !signal.aborted) {
      await sleep(POLL_INTERVAL_MS, { keepAlive: true });
      const row = await readStatus();
      if (row === undefined || row.last > delay.last) return;
    }
  }

  /** Records that a release has handed the key to another process, and has added `owner` to the end of the queue. */
  recordQueued(owner: string): void {
    this.#justQueued.set(owner, true, systemClock.mono() + JUST_QUEUED_MS);
  }

  /** Whether `owner` can skip its first attempt, which would be refused. Returns `true` at most once. */
  wasJustQueued(owner: string): boolean {
    return this.#justQueued.take(owner) !== undefined;
  }
}
