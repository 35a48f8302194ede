import { runWithLeases } from '../../lease/current-lease.js';
import type { HeldLease } from '../../lease/held-lease.js';
import { warn } from '../../util/warn.js';
import { setTick } from './current-tick.js';
import type { JobWork } from './pending-ticks.js';
import { startStallMeter } from './stall-meter.js';

export type Failure = { readonly error: unknown } | undefined;

/** Runs a job's callback under its lease, and warns if a blocked event loop cost it the lock. Never rejects. */
export async function runJobCallback(locker: object, lease: HeldLease, tick: number, work: JobWork): Promise<Failure> {
  setTick(lease, tick);
  const stopStallMeter = startStallMeter(lease.context.clock, lease.lengthMs / 10);
  try {
    await runWithLeases(locker, [lease], () => work(lease));
    return undefined;
  } catch (error) {
    return { error };
  } finally {
    warnIfBlocked(lease, stopStallMeter());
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
