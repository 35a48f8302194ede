import { warn } from '../../../warnings/warn.js';
import { MAX_ATTEMPTS, type RunOutcome } from '../records/job-record.js';
import type { JobRuntime } from '../job-runtime.js';

/** Publishes the outcome of a run. The `tick` channel has only the ticks that did not run normally. */
export function publishOutcome(
  { context, label }: JobRuntime,
  outcome: RunOutcome,
  tick: number,
  error: unknown,
): void {
  if (outcome === 'done') {
    context.telemetry.runEnded(label, outcome, tick, undefined);
  } else {
    context.telemetry.runEnded(label, outcome, tick, error);
    context.telemetry.tick(label, 'failed', tick, 1, error);
  }
}

export function reportGivenUp(job: JobRuntime, tick: number): void {
  const what = `was given up for this tick: in ${String(MAX_ATTEMPTS)} attempts, its process died, lost the lock or outlasted \`maxHold\`. Check whether the job hangs, crashes the process, or blocks the event loop for longer than its \`lease\`. If it is only slow, raise \`maxHold\`.`;
  publishOutcome(job, 'givenUp', tick, new Error(`The job ${what}`));
  warn('job-given-up', `The job ${JSON.stringify(job.key)} ${what}`);
}
