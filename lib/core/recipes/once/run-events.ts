import type { RunOutcome } from './job-record.js';
import type { JobRuntime } from './job-runtime.js';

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
