/*
 * A tick of a paused job stays unsettled, but its caller returns at once, because a pause can last for days. Each process
 * that has left such a tick then polls the job's facts, and triggers the latest tick when the pause has ended.
 */

import { inspect } from 'node:util';
import { detached } from '../../../lease/lease-scope.js';
import { sleep } from '../../../time/retry.js';
import { quote } from '../../../util/record-text.js';
import { warn } from '../../../warnings/warn.js';
import { getActivePause, type Pause } from '../records/job-facts.js';
import { type JobRuntime, retryThrottled } from '../job-runtime.js';
import type { JobWork } from '../ticks/pending-ticks.js';
import { settleSkippedTicks } from './skipped-ticks.js';

/** A job runs at most this long after another process has resumed it. */
const POLL_INTERVAL_MS = 5_000;

/** Calls `runTick` with the job's work, in the async context that the work needs. */
export type TickTrigger = (runTick: (work: JobWork) => Promise<void>) => Promise<void>;

/** The newest tick that this process has left because of the pause. */
interface LeftTick {
  readonly tick: number;
  readonly trigger: TickTrigger;
}

export class PauseWatch {
  /** The trigger of the job's catch-up. It calls the job anew, so it is preferred to the context of a call that has ended. */
  trigger: TickTrigger | undefined;
  /** Whether a call that has ended may supply the work if there is no such trigger. */
  reusesCalls = true;
  /** Receives the error of a run after a pause, which has no caller. */
  onError = (error: unknown): void => {
    warn('job-failed-after-pause', `The job ${quote(this.job.key)} failed after it was resumed.`, inspect(error));
  };

  #left: LeftTick | undefined;
  #wakeUp = new AbortController();

  constructor(
    private readonly job: JobRuntime,
    private readonly enqueue: (tick: number, work: JobWork) => Promise<void>,
  ) {
    job.stopSignal.addEventListener('abort', () => this.check());
  }

  leave(left: LeftTick, pause: Pause): void {
    if (!this.trigger && !this.reusesCalls) return;

    const isWatching = this.#left !== undefined;
    this.#left = left;
    if (isWatching) return;

    this.job.context.incidents.onJobPaused(this.job.key, pause.reason);
    detached(() => this.#runAfterPause()).catch((error: unknown) => this.onError(error));
  }

  /** Reads the facts without waiting for the next poll. */
  check(): void {
    this.#wakeUp.abort();
  }

  async #runAfterPause(): Promise<void> {
    const now = await this.#waitForEnd();
    const left = this.#left;
    this.#left = undefined;
    if (now === undefined || !left) return;

    // The timer of an interval may not have fired for the latest tick yet.
    const tick = Math.max(left.tick, this.job.definition.schedule.lastDue(now) ?? left.tick);
    await (this.trigger ?? left.trigger)((work) => this.enqueue(tick, work));
  }

  /** Returns the backend's time, or `undefined` if the job is stopped. */
  async #waitForEnd(): Promise<number | undefined> {
    const { context, facts, records, stopSignal } = this.job;

    while (!stopSignal.aborted) {
      await sleep(POLL_INTERVAL_MS, { signal: this.#wakeUp.signal, clock: context.clock });
      // A check during the read needs another read.
      this.#wakeUp = new AbortController();
      const snapshot = await retryThrottled(this.job, () => facts.refresh());
      if (!snapshot) break;
      if (getActivePause(snapshot.facts)) continue;

      await retryThrottled(this.job, () => settleSkippedTicks(records, snapshot.facts, this.job.definition.schedule));
      return snapshot.now;
    }

    return undefined;
  }
}
