/*
 * Nothing announces that a holder has begun to await a call, so the calls that wait for their holder check repeatedly.
 *
 * A "round" checks the calls on one key, oldest first. It ends with the first call that may join, because joined calls run
 * one at a time. Each check takes a stack trace, so two rules limit the cost:
 *
 * - The pauses between rounds grow, from 1 ms to 100 ms. A holder that awaits its call soon is noticed soon, and a call that
 *   nobody awaits costs little. They start again at 1 ms after any sign that the holder is about to await a call.
 * - Many calls are checked less often than few. A "full" round may check all calls, and needs a pause for each of them: with
 *   1,000 calls, there is one every 200 ms. The rounds in between check only the oldest call.
 *
 * The poller reads no clock. It measures time by adding up its own pauses.
 */

import timers from 'node:timers';

/** Read once, because a nested call must not wait for the fake timers of an application's test. */
const { setImmediate, setTimeout, clearTimeout } = timers;

const MIN_PAUSE_MS = 1;
const MAX_PAUSE_MS = 100;
/** A pause is this share of the pauses before it. The oldest call therefore joins at most that much too late. */
const PAUSE_SHARE = 0.25;
/** The pause between two full rounds, for each call. It is about ten times the cost of a check. */
const PAUSE_PER_CALL_MS = 0.2;

/** A call that waits for its holder. */
export interface PolledCall {
  /** Resolves to whether the call has stopped waiting. */
  check(): Promise<boolean>;
}

/** Checks the waiting calls on one key, for as long as there are any. */
export class AwaitPoller {
  readonly #calls = new Set<PolledCall>();
  /** The sum of the pauses since {@link #restartPauses}. It decides the length of the next pause. */
  #pausedSinceRestartMs = 0;
  /** The sum of the pauses since the latest full round. It decides when the next one is due. */
  #pausedSinceFullRoundMs = 0;
  /** Makes the next round a full one, even if that is not due. */
  #isFullRoundRequested = true;
  /** Set during a pause. Without it, a round is running or is about to start. */
  #timer: NodeJS.Timeout | undefined;

  /** Add a call immediately. The poller ends, and calls `onEmpty`, when its last call is deleted. */
  constructor(private readonly onEmpty: () => void) {
    this.#startRoundSoon();
  }

  /** This requests no full round, because a burst of calls would cause one for each of them. */
  add(call: PolledCall): void {
    this.#calls.add(call);
    this.#restartPauses();
  }

  has(call: PolledCall): boolean {
    return this.#calls.has(call);
  }

  delete(call: PolledCall): void {
    if (!this.#calls.delete(call) || this.#calls.size > 0) return;
    this.#cancelPause();
    this.onEmpty();
  }

  /** Checks all calls as soon as possible. Call it when the holder is likely to await the next one. */
  requestFullRound(): void {
    this.#isFullRoundRequested = true;
    this.#restartPauses();
  }

  /** Ends the current pause, if there is one, and makes the following pauses short again. */
  #restartPauses(): void {
    this.#pausedSinceRestartMs = 0;
    if (!this.#timer) return;
    this.#cancelPause();
    this.#startRoundSoon();
  }

  #startRoundSoon(): void {
    setImmediate(() => void this.#runRound());
  }

  async #runRound(): Promise<void> {
    this.#timer = undefined;
    const isFullRoundDue = this.#pausedSinceFullRoundMs >= this.#calls.size * PAUSE_PER_CALL_MS;
    const isFullRound = isFullRoundDue || this.#isFullRoundRequested;

    if (isFullRound) {
      this.#isFullRoundRequested = false;
      this.#pausedSinceFullRoundMs = 0;
    }

    for (const call of this.#calls) {
      const hasStoppedWaiting = await call.check();
      if (hasStoppedWaiting || !isFullRound) break;
    }

    if (this.#calls.size > 0) this.#startPause();
  }

  #startPause(): void {
    const pauseMs = Math.min(Math.max(MIN_PAUSE_MS, this.#pausedSinceRestartMs * PAUSE_SHARE), MAX_PAUSE_MS);
    this.#pausedSinceRestartMs += pauseMs;
    this.#pausedSinceFullRoundMs += pauseMs;
    this.#timer = setTimeout(() => void this.#runRound(), pauseMs).unref();
  }

  #cancelPause(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
