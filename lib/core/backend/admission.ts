/*
 * Decides how many requests a compare-and-swap backend gets at once. Each key takes its own requests there, so a burst
 * would otherwise queue in the driver, where the requests time out and the renewals wait behind their retries.
 *
 * Only the first request for a key waits. Renewals and releases never do, but they take up slots, so that no new work
 * starts while they fall behind.
 *
 * A fixed limit would be too low for a distant server, so the limit follows the round trip. While more than half of
 * it is in use, it doubles with each round of quick replies, and halves with each round of slow ones. Otherwise it returns
 * to its minimum.
 */

import type { LockBackend } from '../contract/backend.js';
import { OPERATION_TIMEOUT_MS } from '../contract/deadline.js';
import { isOutage } from '../contract/errors.js';
import type { Clock } from '../time/clock.js';
import { sleep } from '../time/retry.js';
import type { RequestClock } from './request-clock.js';
import { RequestLimiter, type WaitOptions } from './request-limiter.js';

/**
 * The key of the {@link RoundTripMeter} of a backend that needs admission. It is a property, because NestJS may inject a
 * backend as a Proxy, and a registered symbol, because the backend may come from another copy of this package.
 */
export const ROUND_TRIP = Symbol.for('nestjs-locked:round-trip');

export interface RoundTripMeter {
  /** How long the latest single request to the server took. An operation on a key can take several. */
  getLatestMs(): number;
}

const MIN_LIMIT = 32;
const EXPIRIES_PER_TURN = 32;
/** The share of the operation timeout without any admission after which the waiting requests count as starved. */
const STARVED_SHARE = 1 / 2;
/**
 * A reply is quick if other requests have delayed it by less than `queueing`, and it took less than `total`. Both are
 * shares of the operation timeout. They are small, because the limit doubles once more before slow replies arrive.
 */
const QUICK_REPLY = { queueing: 1 / 10, total: 1 / 3 };

export class Admission {
  readonly #limiter: RequestLimiter;
  readonly #expiries: RequestLimiter;
  /** The round trip without a burst. */
  #baseRoundTripMs = Infinity;
  /** Since when requests have been in flight without any reply, in monotonic time minus the blocked time. */
  #silentSince = 0;
  /** Since when requests have waited without any being admitted, in monotonic time minus the blocked time. */
  #stalledSince = 0;

  private constructor(
    private readonly meter: RoundTripMeter,
    private readonly clock: Clock,
    private readonly requestClock: RequestClock,
    private readonly timeoutMs: number,
  ) {
    this.#limiter = new RequestLimiter(clock, MIN_LIMIT);
    this.#expiries = new RequestLimiter(clock, EXPIRIES_PER_TURN);
  }

  static createIfNeeded(
    backend: LockBackend & { readonly [ROUND_TRIP]?: RoundTripMeter },
    clock: Clock,
    requestClock: RequestClock,
    timeoutMs: number,
  ): Admission | undefined {
    const meter = backend[ROUND_TRIP];
    return meter && new Admission(meter, clock, requestClock, timeoutMs);
  }

  /** Takes a slot if one is free. Each slot must be given back with one of the `leave` methods. */
  tryEnter(): boolean {
    if (this.#limiter.isFull) return false;
    this.#enter();
    return true;
  }

  /** Waits for a slot after {@link tryEnter} has found none. */
  async waitToEnter(options: WaitOptions): Promise<void> {
    if (!this.#limiter.hasWaiting) this.#stalledSince = this.#getResponsiveTime();
    await this.#limiter.waitToEnter(options);
    this.#stalledSince = this.#getResponsiveTime();
  }

  /** Takes up a slot for a request that must not wait. */
  count(reply: Promise<unknown>): void {
    this.#enter();
    reply.then(
      () => this.leaveAfterReply(),
      (error: unknown) => this.leaveWithoutReply(error),
    );
  }

  leaveAfterReply(): void {
    const { limit, runningCount, hasWaiting } = this.#limiter;
    const roundTripMs = this.meter.getLatestMs();
    // The base must also be able to rise, for example after a failover to another region.
    const isLightlyLoaded = limit === MIN_LIMIT && runningCount <= MIN_LIMIT;
    // Renewals alone can then fill the limit for as long as their leases last, although no burst delays them.
    const now = this.#getResponsiveTime();
    const isStarved = hasWaiting && now - this.#stalledSince >= STARVED_SHARE * this.timeoutMs;
    this.#baseRoundTripMs = isLightlyLoaded || isStarved ? roundTripMs : Math.min(this.#baseRoundTripMs, roundTripMs);
    this.#silentSince = now;
    // Some slots stay free, because the requests for one shard that hangs would otherwise take the last of them.
    const isLimitInUse = hasWaiting || runningCount > limit / 2;
    if (!isLimitInUse) this.#leave(limit - 1);
    else if (this.#isQuick(roundTripMs)) this.#leave(limit + 1);
    else this.#leave(limit - 1 / 2);
  }

  /**
   * During an outage, a failure also fails the requests that have waited for an operation timeout. Otherwise their
   * callers would learn of it only at the end of their `wait`.
   */
  leaveWithoutReply(error: unknown): void {
    const isSilent = this.#getResponsiveTime() - this.#silentSince >= this.timeoutMs;
    if (isSilent && isOutage(error)) this.#limiter.rejectOverdue(this.timeoutMs, error);
    this.#leave(this.#limiter.limit - 1);
  }

  /**
   * Calls `expire` now or in a later turn of the event loop. The waits of a burst end together, and creating and handling
   * thousands of errors in one turn would block the renewals for seconds.
   */
  paceExpiry(expire: () => void): void {
    void this.#expiries.run(() => {
      expire();
      return sleep(1, { clock: this.clock, keepAlive: true });
    });
  }

  #enter(): void {
    if (this.#limiter.runningCount === 0) this.#silentSince = this.#getResponsiveTime();
    this.#limiter.enter();
  }

  #leave(newLimit: number): void {
    this.#limiter.leave(Math.max(MIN_LIMIT, newLimit));
  }

  #isQuick(roundTripMs: number): boolean {
    // A longer timeout does not make the leases longer, whose renewals wait in the same queue.
    const maxQueueingMs = QUICK_REPLY.queueing * Math.min(this.timeoutMs, OPERATION_TIMEOUT_MS);
    return roundTripMs - this.#baseRoundTripMs < maxQueueingMs && roundTripMs < QUICK_REPLY.total * this.timeoutMs;
  }

  #getResponsiveTime(): number {
    const now = this.clock.mono();
    return now - this.requestClock.getBlockedMs(now);
  }
}
