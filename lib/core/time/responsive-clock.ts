import type { ClockTimer } from './clock.js';
import type { TimerQueue } from './timer-queue.js';

const TICK_MS = 50;

/**
 * A clock that stands still while the event loop is blocked or the process is paused, because the process can then
 * neither send a request nor read a reply. It notices a block by the delay of a timer, which runs only while it is
 * needed. `RequestClock` and `OutageDetector` use it, so that a block does not look like an outage.
 */
export class ResponsiveClock {
  #blockedMs = 0;
  /** When the timer is due, or `Infinity` if it is not set. */
  #tickAt = Infinity;
  #neededUntil = -Infinity;
  #retainCount = 0;
  #timer: ClockTimer | undefined;

  /** @param minBlockMs the clock keeps running during a shorter block */
  constructor(
    private readonly clock: TimerQueue,
    private readonly minBlockMs = 0,
  ) {}

  /** Converts the current monotonic time. */
  read(now: number): number {
    return (this.#isBlocked(now) ? this.#tickAt : now) - this.#blockedMs;
  }

  /** How long this clock has stood still until the current monotonic time. */
  getBlockedMs(now: number): number {
    return this.#blockedMs + (this.#isBlocked(now) ? now - this.#tickAt : 0);
  }

  /** Like {@link read}, and keeps watching the event loop for the next `ms` of this clock. */
  start(now: number, ms: number): number {
    if (this.#tickAt === Infinity) this.#schedule(now);
    const time = this.read(now);
    this.#neededUntil = Math.max(this.#neededUntil, time + ms);
    return time;
  }

  /** Keeps watching the event loop until the matching {@link release}. */
  retain(now: number): void {
    this.#retainCount++;
    this.start(now, 0);
  }

  release(): void {
    this.#retainCount--;
  }

  /**
   * Ends a block now, although the timer that would notice it has not fired yet. Then call {@link start} or
   * {@link retain}.
   */
  endBlock(now: number): void {
    if (!this.#isBlocked(now)) return;
    this.#blockedMs = this.getBlockedMs(now);
    this.stop();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#tickAt = Infinity;
  }

  #isBlocked(now: number): boolean {
    return now - this.#tickAt >= this.minBlockMs;
  }

  #schedule(now: number): void {
    this.#tickAt = now + TICK_MS;
    this.#timer = this.clock.at(this.#tickAt, (firedAt) => {
      this.#blockedMs = this.getBlockedMs(firedAt);
      this.#tickAt = Infinity;
      const isNeeded = this.#retainCount > 0 || this.read(firedAt) < this.#neededUntil;
      if (isNeeded) this.#schedule(firedAt);
    });
  }
}
