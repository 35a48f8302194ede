/** What started a run: a tick of the schedule, `runNow()` or `once()`. */
export type RunKind = 'scheduled' | 'forced' | 'once';

/**
 * - `done`, `failed`: the job record gets this outcome, which settles the run.
 * - `interrupted`: the run does not count, not even as an attempt.
 * - `unfinished`: the job record keeps the started run, as if its process had died. The next holder repeats it.
 */
export type RunEnd = 'done' | 'failed' | 'interrupted' | 'unfinished';

/** What is known when the callback has settled, or when its run has been revoked. */
export interface RunFacts {
  readonly hasThrown: boolean;
  /** The error shows that an earlier run has committed this tick. */
  readonly isTickCommitted: boolean;
  readonly isRevoked: boolean;
  /** The lease was lost for another reason than a shutdown. */
  readonly isLost: boolean;
  /** The job was stopped, or a shutdown has begun. */
  readonly isStopped: boolean;
  /** The stop has aborted the lease's signal, and the callback has read that signal. */
  readonly mayHaveStoppedEarly: boolean;
}

/**
 * Decides what the end of a callback means for its tick or task. The first rule that applies wins. If only a fencing
 * check has noticed the loss of the lease, and the callback catches that error, the job fails with StaleTokenError. A
 * run that a deployment interrupts is taken over, even if the deployment changes the schedule.
 */
export function decideRunEnd(kind: RunKind, facts: RunFacts): RunEnd {
  const { hasThrown, isTickCommitted, isRevoked, isLost, isStopped, mayHaveStoppedEarly } = facts;
  if (kind === 'once') return hasThrown || mayHaveStoppedEarly ? 'unfinished' : 'done';
  // The operator who revoked the run does not want it to be repeated.
  if (isRevoked) return 'failed';
  // The loss probably caused the error. A forced run belongs to its caller, so no other process repeats it.
  if (hasThrown && isLost) return kind === 'scheduled' ? 'unfinished' : 'interrupted';
  // A shutdown can cause an error before the signal aborts, for example by limiting the wait for another lock.
  if (mayHaveStoppedEarly || (isStopped && hasThrown)) return 'interrupted';
  // The caller of a forced run gets this error. A scheduled run drops it earlier, in `ignoreCommittedTick()`.
  if (kind === 'forced' && isTickCommitted) return 'done';
  return hasThrown ? 'failed' : 'done';
}
