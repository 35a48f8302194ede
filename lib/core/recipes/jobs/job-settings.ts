import type { JobWork } from './ticks/pending-ticks.js';

/** Calls `runTick` with the job's work, in the async context that the work needs. */
export type TickTrigger = (runTick: (work: JobWork) => Promise<void>) => Promise<void>;

/** What the code that schedules a job tells it after its creation. Only `Job` changes these settings. */
export interface JobSettings {
  /** The timer's `waitForCompletion`, which forbids overlapping runs in one process. */
  waitsForCompletion: boolean;
  /** Whether the job has the `transaction` option. */
  hasTransaction: boolean;
  /** Whether the application has stopped the job's timer in this process. */
  isTimerStopped: () => boolean;
  /**
   * Calls the job for a tick that it has missed. The run after a pause (see `pause-watch.ts`) also uses this trigger,
   * because it calls the job anew, instead of in the context of a call that has ended.
   */
  catchUpTrigger?: TickTrigger;
  /** Whether the run after a pause may use the work of a call that has ended, if there is no `catchUpTrigger`. */
  reusesPausedCalls: boolean;
  /** Receives the error of a run after a pause, which has no caller. Without it, the error becomes a warning. */
  onError?: (error: unknown) => void;
}

export function createDefaultSettings(): JobSettings {
  return { waitsForCompletion: false, hasTransaction: false, isTimerStopped: () => false, reusesPausedCalls: true };
}
