import type { JobSettings } from '../job-settings.js';
import type { JobWork } from './pending-ticks.js';

/**
 * Whether the application has stopped a job's timer in this process. A current run then continues, but the ticks that the
 * process is waiting for do not start here. They stay open for other processes.
 */
export class TimerState {
  readonly #independentWork = new WeakSet<JobWork>();

  constructor(private readonly settings: Readonly<JobSettings>) {}

  isStopped(): boolean {
    return this.settings.isTimerStopped();
  }

  /**
   * Returns the work to enqueue for a call of the job. If the timer is already stopped, the call cannot come from it.
   * Such work is wrapped, so that {@link mayStart} recognises it and lets it run.
   */
  accept(work: JobWork): JobWork {
    if (!this.isStopped()) return work;

    const independent: JobWork = (lease) => work(lease);
    this.#independentWork.add(independent);
    return independent;
  }

  mayStart(work: JobWork): boolean {
    return this.#independentWork.has(work) || !this.isStopped();
  }
}
