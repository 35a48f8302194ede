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
import type { TickTrigger } from '../job-settings.js';
import type { JobWork } from '../ticks/pending-ticks.js';
import { settleSkippedTicks } from './skipped-ticks.js';

/** A job runs at most this long after another process has resumed it. */
const POLL_INTERVAL_MS = 5_000;

/** The newest tick that this process has left because of the pause. */
interface LeftTick {
  readonly tick: number;
  readonly trigger: TickTrigger;
}

export class PauseWatch {
  #left: LeftTick | undefined;
  #wakeUp = new AbortController();

  constructor(
    private readonly job: JobRuntime,
    private readonly enqueue: (tick: number, work: JobWork) => Promise<void>,
  ) {
    job.stopSignal.addEventListener('abort', () => this.check());
  }

  /** Keeps a tick that did not run because of the pause, and starts to poll for the end of that pause. */
  leave(left: LeftTick, pause: Pause): void {
    const { catchUpTrigger, reusesPausedCalls } = this.job.settings;
    if (!catchUpTrigger && !reusesPausedCalls) return;

    const isWatching = this.#left !== undefined;
    this.#left = left;
    if (isWatching) return;

    this.job.context.incidents.onJobPaused(this.job.key, pause.reason);
    detached(() => this.#runAfterPause()).catch((error: unknown) => this.#report(error));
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
    const trigger = this.job.settings.catchUpTrigger ?? left.trigger;
    await trigger((work) => this.enqueue(tick, work));
  }

  #report(error: unknown): void {
    const { key, settings } = this.job;
    if (settings.onError) settings.onError(error);
    else warn('job-failed-after-pause', `The job ${quote(key)} failed after it was resumed.`, inspect(error));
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
