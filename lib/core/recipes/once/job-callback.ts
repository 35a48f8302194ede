import { runWithLeases } from '../../lease/current-lease.js';
import type { HeldLease } from '../../lease/held-lease.js';
import { warn } from '../../util/warn.js';
import { setTick } from './current-tick.js';
import type { JobWork } from './pending-ticks.js';
import { startStallMeter } from './stall-meter.js';

type Failure = { readonly error: unknown } | undefined;

/** How the run of a job's callback ended. */
export interface CallbackResult {
  readonly failure: Failure;
  /** Set if the run was revoked. Resolves when the callback has settled, which may never happen. */
  readonly revokedCallback?: Promise<unknown>;
}

/**
 * Runs a job's callback under its lease, and warns if a blocked event loop cost it the lock. A revoked run fails
 * immediately. Never rejects.
 */
export async function runJobCallback(
  locker: object,
  lease: HeldLease,
  tick: number,
  work: JobWork,
): Promise<CallbackResult> {
  setTick(lease, tick);
  const stopStallMeter = startStallMeter(lease.context.clock, lease.lengthMs / 10);
  const revoked = new Promise<Failure>((resolve) => (lease.onRevoked = (error) => resolve({ error })));
  const callback = catchFailure(() => runWithLeases(locker, [lease], () => work(lease)));
  const failure = await Promise.race([revoked, callback]);
  warnIfBlocked(lease, stopStallMeter());
  return failure && lease.revocationReason !== undefined ? { failure, revokedCallback: callback } : { failure };
}

async function catchFailure(callback: () => unknown): Promise<Failure> {
  try {
    await callback();
    return undefined;
  } catch (error) {
    return { error };
  }
}

/** A lease is renewed after a third of its length, so a much shorter stall cannot be the reason for its loss. */
function warnIfBlocked(lease: HeldLease, stallMs: number): void {
  if (stallMs < lease.lengthMs / 3) return;
  const reason = lease.detectLoss();
  if (reason !== 'expired' && reason !== 'session') return;
  warn(
    'JOB',
    `The job ${JSON.stringify(lease.storeKey)} lost its lock, because the event loop was blocked or the process was paused for at least ${String(Math.round(stallMs))} ms, and its \`lease\` of ${String(lease.lengthMs)} ms could not be renewed. Another process may run the same tick again. Set \`lease\` to more than twice the longest synchronous step, or move that step to a worker thread.`,
  );
}
