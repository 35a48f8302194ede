import { warn } from '../../../warnings/warn.js';
import type { JobRuntime } from '../job-runtime.js';

/** If the local clock is further ahead of the backend's clock than this, its ticks are dropped with a warning. */
export const MAX_CLOCK_AHEAD_MS = 5 * 60_000;
/** A longer wait causes a warning, and is split into steps of this length, because a clock may be corrected meanwhile. */
const TOLERATED_AHEAD_MS = 5_000;

/** The backend's clock as one job has last read it. That clock decides when a tick is due. */
export class BackendClock {
  /** The backend's time minus the local monotonic time. */
  #offsetMs: number | undefined;
  #reportedTick: number | undefined;

  constructor(private readonly job: JobRuntime) {}

  /** Estimates the backend's time. Before the first reply, this is the local time. */
  get now(): number {
    const { clock } = this.job.context;
    return this.#offsetMs === undefined ? clock.wall() : clock.mono() + this.#offsetMs;
  }

  onRead(now: number): void {
    this.#offsetMs = now - this.job.context.clock.mono();
  }

  /** Waits until the clock should be read again, for a tick that is `aheadMs` in the backend's future. */
  async waitFor(tick: number, aheadMs: number): Promise<void> {
    if (aheadMs > TOLERATED_AHEAD_MS && tick !== this.#reportedTick) this.reportEarly(tick, aheadMs);
    await this.job.retryLoop.pause(Math.min(aheadMs, TOLERATED_AHEAD_MS));
  }

  reportEarly(tick: number, aheadMs: number): void {
    const { context, label, key } = this.job;
    const effect = aheadMs > MAX_CLOCK_AHEAD_MS ? 'this process did not run it' : 'it runs that much later';
    this.#reportedTick = tick;
    context.telemetry.tick(label, 'early', tick, 1, undefined);
    warn(
      'job-early',
      `The job ${JSON.stringify(key)} was triggered ${String(Math.round(aheadMs / 1_000))} s early according to the backend's clock, so ${effect}. Check the clocks of this machine and the backend.`,
    );
  }
}
