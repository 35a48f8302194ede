import { systemClock } from '../../../core/util/clock.js';
import type { Awaitable, RowStatus } from '../table/lock-table.js';
import { jittered, sleep } from '../../../core/util/retry.js';
import { basePollIntervalMs } from './poll-schedule.js';
import { ExpiringMap } from '../../../core/util/expiring-map.js';

const LONGEST_MS = 5;
/** A waiter hears, looks and asks: so many times the way to the store and back, which the release has just taken. */
const ROUND_TRIPS = 4;
const LOOK_EVERY_MS = 1;
/** So long it is not worth asking for a key that somebody else was just granted. */
const JUST_MS = 5;

interface Returned {
  readonly last: bigint;
  readonly until: number;
}

/**
 * Who has just released a key is quickest to ask again: it would win its own key back and starve the other processes. So
 * after giving back a key that others want, this process lets one of them have it first.
 */
export class FairnessDelay {
  readonly #returned = new ExpiringMap<Returned>();
  readonly #justQueued = new ExpiringMap<true>();

  /** After `heldMs` the key went back with `last` as its last token, which took `tookMs`, and another process waits for it. */
  start(key: string, last: bigint, heldMs: number, tookMs: number): void {
    // At most what a slow store would deserve: one that was silent for a second says nothing of the next round trip.
    const longest = LONGEST_MS + Math.min(ROUND_TRIPS * tookMs, 10 * LONGEST_MS);
    const until = systemClock.mono() + jittered(longest) + jittered(basePollIntervalMs(heldMs));
    this.#returned.set(key, { last, until }, until);
  }

  has(key: string): boolean {
    return this.#returned.has(key);
  }

  /** Settles when somebody has had the key since, or has had time enough, or nobody cares any more. */
  async wait(key: string, look: () => Awaitable<RowStatus | undefined>, signal: AbortSignal): Promise<void> {
    const returned = this.#returned.take(key);
    if (returned === undefined) return;
    while (systemClock.mono() < returned.until && !signal.aborted) {
      await sleep(LOOK_EVERY_MS, { keepAlive: true });
      const row = await look();
      if (row === undefined || row.last > returned.last) return;
    }
  }

  /** Records that a release has handed the key to another process, and has added `owner` to the end of the queue. */
  recordQueued(owner: string): void {
    this.#justQueued.set(owner, true, systemClock.mono() + JUST_MS);
  }

  /** Whether `owner` can skip its first attempt, which would be refused. Returns `true` at most once. */
  wasJustQueued(owner: string): boolean {
    return this.#justQueued.take(owner) !== undefined;
  }
}
