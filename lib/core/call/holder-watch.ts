/*
 * Tells whether the holder that a call waits for was running until it released the key. `refresh()` needs to know that:
 * only a running holder is sure to have written to the cache (see `cache.load.ts`).
 *
 * A running holder renews its lease while more than 0.63 of it is left. A dead or frozen holder's key passes on with at
 * most half of it left: the lease expires, or the holder resumes and releases a grant that is too old to use. The watch
 * asks the backend only when a renewal must have happened, so a short hold costs no request.
 *
 * Without a remaining time from the backend, it assumes that the lease began with the wait and was never renewed.
 */

import type { LockerContext } from '../lease/context.js';
import type { ClockTimer } from '../time/clock.js';

/**
 * Shares of the lease. The watch asks the backend when it expects `RENEWED_ABOVE` to be left. The holder counts as
 * stalled once less than `STALLED_BELOW` may be left. The time between the two is for the backend's reply.
 */
const RENEWED_ABOVE = 0.6;
const STALLED_BELOW = 0.55;

export class HolderWatch {
  /** The monotonic time at which the holder's lease ends, as far as this process knows. */
  #expiresAt: number;
  #timer: ClockTimer;
  #isStopped = false;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    private readonly leaseMs: number,
    expiresAt: number,
  ) {
    this.#expiresAt = expiresAt;
    this.#timer = this.#scheduleCheck();
  }

  get mayHaveStalled(): boolean {
    return this.#expiresAt - this.context.clock.mono() < STALLED_BELOW * this.leaseMs;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
  }

  #scheduleCheck(): ClockTimer {
    return this.context.clock.at(this.#expiresAt - RENEWED_ABOVE * this.leaseMs, () => void this.#check());
  }

  /** The checks end at the first one that finds no renewal, so that a later holder cannot hide the stalled one. */
  async #check(): Promise<void> {
    const { client, clock } = this.context;
    const sentAt = clock.mono();
    // The call's own request reports a failure of the backend.
    const [hold] = await client.inspect(this.storeKey).catch(() => []);
    const remainingMs = hold?.remainingMs ?? 0;
    if (this.#isStopped || remainingMs <= RENEWED_ABOVE * this.leaseMs) return;
    this.#expiresAt = sentAt + remainingMs;
    this.#timer = this.#scheduleCheck();
  }
}
