import { runAsOwnWork } from '../../../async-context/hand-off.js';
import { checkResult } from '../../../call/unfinished-result.js';
import { runWithLeases } from '../../../lease/lease-scope.js';
import type { HeldLease } from '../../../lease/held-lease.js';
import { warn } from '../../../warnings/warn.js';
import { getTick, setTick } from './current-tick.js';
import type { JobRuntime } from '../job-runtime.js';
import type { JobWork } from '../ticks/pending-ticks.js';
import { startStallMeter } from './stall-meter.js';

export interface CallbackResult {
  /** Set if the callback threw or was revoked, or if one of its nested calls was refused because the lease was lost. */
  failure?: { readonly error: unknown };
  /** What the callback of `once()` returned. */
  readonly value?: unknown;
  /** Set if the run was revoked. Resolves when the callback has settled, which may never happen. */
  readonly revokedCallback?: Promise<unknown>;
}

/**
 * Runs a job's callback under its lease, and warns if a blocked event loop cost it the lock. Interrupting the job
 * aborts the lease's signal. A revoked run fails immediately. Never rejects.
 */
export async function runJobCallback(
  { locker, interruptSignal }: JobRuntime,
  lease: HeldLease,
  tick: number,
  work: JobWork,
): Promise<CallbackResult> {
  setTick(lease, tick);
  const requestStop = (): void => lease.requestStop(interruptSignal.reason);
  interruptSignal.addEventListener('abort', requestStop);
  const stopStallMeter = startStallMeter(lease.context.clock, lease.lengthMs / 10);
  const revoked = new Promise<CallbackResult>((resolve) => {
    lease.onRevoked = (error) => resolve({ failure: { error } });
  });
  const callback = startOwnCallback(locker, lease, work);
  const { failure } = await Promise.race([revoked, callback]);
  interruptSignal.removeEventListener('abort', requestStop);
  warnIfBlocked(lease, stopStallMeter());
  if (!failure) return {};
  return lease.revocationReason === undefined ? { failure } : { failure, revokedCallback: callback };
}

/**
 * A separate function, to avoid a leak. A closure in `runJobCallback` would make the lease's listeners retain `work`,
 * and with it every earlier run, if each run starts the next one.
 */
function startOwnCallback(locker: object, lease: HeldLease, work: JobWork): Promise<CallbackResult> {
  return runAsOwnWork(() => runCallback(locker, lease, work));
}

/** Runs `work` with the lease as the current lease. Never rejects. */
export async function runCallback(locker: object, lease: HeldLease, work: JobWork): Promise<CallbackResult> {
  try {
    const value = await runWithLeases(locker, [lease], () => work(lease), getTick(lease));
    checkResult(value, [lease], work);
    // A callback that catches the error of each item must not be recorded as done.
    return lease.refusal ? { failure: { error: lease.refusal } } : { value };
  } catch (error) {
    lease.recordFailure();
    return { failure: { error } };
  } finally {
    // `release()` would set this too late: it follows the write of the job record, and is never called for an
    // unfinished scheduled run.
    lease.holderState = 'ended';
  }
}

/** A lease is renewed after a third of its length, so a much shorter stall cannot be the reason for its loss. */
function warnIfBlocked(lease: HeldLease, stallMs: number): void {
  if (stallMs < lease.lengthMs / 3) return;
  const reason = lease.detectLoss();
  if (reason !== 'expired' && reason !== 'session') return;
  warn(
    'job-blocked',
    `The job ${JSON.stringify(lease.storeKey)} lost its lock, because the event loop was blocked or the process was paused for at least ${String(Math.round(stallMs))} ms, and its \`lease\` of ${String(lease.lengthMs)} ms could not be renewed. Another process may run the same tick again. Set \`lease\` to at least three times the longest synchronous step, or move that step to a worker thread.`,
  );
}
