/*
 * Runs a paused job once when it is resumed, so that the job need not wait for its next tick.
 *
 * 1. A tick is due during the pause. It does not run, and stays unsettled. Its caller returns at once, because a pause can
 *    last for days.
 * 2. This process remembers the newest of these deferred ticks, and polls the backend for the end of the pause, which is
 *    stored in the job's facts (see `job-facts.ts`).
 * 3. When the pause has ended, the process enqueues the latest tick. Other processes may do the same, and one of them runs
 *    it, as with any tick. None does if the job was resumed with `skip`.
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

/** How often a process with a deferred tick checks whether another process has resumed the job. */
const POLL_INTERVAL_MS = 5_000;

/** The newest tick that this process has not run because of the pause. */
interface DeferredTick {
  readonly tick: number;
  /** Supplies the work and the async context of the call that was made for this tick. */
  readonly trigger: TickTrigger;
}

export class PauseWatch {
  /** Set while this process polls. */
  #deferred: DeferredTick | undefined;
  /** Aborting it ends the sleep between two polls. */
  #wakeUp = new AbortController();

  constructor(
    private readonly job: JobRuntime,
    private readonly enqueue: (tick: number, work: JobWork) => Promise<void>,
  ) {
    job.stopSignal.addEventListener('abort', () => this.check());
  }

  /** Keeps a tick that did not run because of the pause, and starts to poll for the end of that pause. */
  leave(deferred: DeferredTick, pause: Pause): void {
    const { catchUpTrigger, reusesPausedCalls } = this.job.settings;
    // The caller is told that its work has not run, so that work must not run later. Only a catch-up can call the job anew.
    if (!catchUpTrigger && !reusesPausedCalls) return;

    const isWatching = this.#deferred !== undefined;
    this.#deferred = deferred;
    if (isWatching) return;

    this.job.context.incidents.onJobPaused(this.job.key, pause.reason);
    detached(() => this.#runAfterPause()).catch((error: unknown) => this.#report(error));
  }

  /** Reads the facts without waiting for the next poll. */
  check(): void {
    this.#wakeUp.abort();
  }

  async #runAfterPause(): Promise<void> {
    let now: number | undefined;
    let deferred: DeferredTick | undefined;

    try {
      now = await this.#waitForEnd();
      deferred = this.#deferred;
    } finally {
      // After an error that a retry cannot fix, the next tick of the pause starts to poll again.
      this.#deferred = undefined;
    }

    if (now === undefined || !deferred) return;

    // The timer of an interval may not have fired for the latest tick yet.
    const tick = Math.max(deferred.tick, this.job.definition.schedule.lastDue(now) ?? deferred.tick);
    const trigger = this.job.settings.catchUpTrigger ?? deferred.trigger;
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
      // Replaced before the read, which may miss a resume. A `check()` during the read then ends the next sleep at once.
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
