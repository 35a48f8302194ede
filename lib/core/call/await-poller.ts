/*
 * Nothing announces that a holder has begun to await a call, so the calls that wait for their holder check repeatedly.
 *
 * A round checks the calls on one key, oldest first. It ends with the first call that may join, because joined calls run
 * one at a time. The pause after a round is a share of the time that has passed, which bounds the delay of a join.
 */

import timers from 'node:timers';

/** Read once, because a nested call must not wait for the fake timers of an application's test. */
const { setImmediate, setTimeout, clearTimeout } = timers;

const PAUSE_SHARE = 0.25;
const MAX_PAUSE_MS = 100;
/** About ten times the cost of a check. Until this much has passed for each call, a round checks only the oldest one. */
const PAUSE_PER_CALL_MS = 0.2;

/** Resolves to whether the call has stopped waiting. */
type Check = () => Promise<boolean>;

/** Checks the waiting calls on one key, for as long as there are any. */
export class AwaitPoller {
  readonly #checks = new Set<Check>();
  #elapsedMs = 0;
  #lastFullRoundMs = -Infinity;
  /** Set between two rounds, unless the next one is about to start. */
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly onEmpty: () => void) {
    setImmediate(() => void this.#runRound());
  }

  add(check: Check): void {
    this.#checks.add(check);
    // A burst of calls must not cause a full round for each of them.
    this.#hurry(0);
  }

  has(check: Check): boolean {
    return this.#checks.has(check);
  }

  delete(check: Check): void {
    if (!this.#checks.delete(check) || this.#checks.size > 0) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.onEmpty();
  }

  /** Checks all calls in this iteration of the event loop. Call it when the holder is likely to await the next one. */
  restart(): void {
    this.#hurry(-Infinity);
  }

  #hurry(lastFullRoundMs: number): void {
    this.#lastFullRoundMs = Math.min(this.#lastFullRoundMs - this.#elapsedMs, lastFullRoundMs);
    this.#elapsedMs = 0;
    if (!this.#timer) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    setImmediate(() => void this.#runRound());
  }

  async #runRound(): Promise<void> {
    this.#timer = undefined;
    const isFull = this.#elapsedMs - this.#lastFullRoundMs >= this.#checks.size * PAUSE_PER_CALL_MS;
    if (isFull) this.#lastFullRoundMs = this.#elapsedMs;

    for (const check of this.#checks) {
      if ((await check()) || !isFull) break;
    }

    if (this.#checks.size === 0) return;
    const pauseMs = Math.min(Math.max(1, this.#elapsedMs * PAUSE_SHARE), MAX_PAUSE_MS);
    this.#elapsedMs += pauseMs;
    this.#timer = setTimeout(() => void this.#runRound(), pauseMs).unref();
  }
}
