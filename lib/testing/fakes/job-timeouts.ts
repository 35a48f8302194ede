import { MAX_LEASE_MS } from '../../core/contract/deadline.js';
import { LockBusyError, type LockError } from '../../core/contract/errors.js';
import { prepare } from '../../core/contract/prepare.js';
import type { Job } from '../../core/recipes/jobs/job.js';
import { addInterceptor } from '../../core/util/intercept.js';
import type { FakeKeys } from './fake-keys.js';

const preparedJobs = new WeakSet<Job>();

/**
 * Keeps a job from waiting while the test simulates a timeout for its key. A tick is left open, as if the other process
 * were still running it, and a forced run fails.
 */
export function simulateTimeouts(
  job: Job,
  keys: FakeKeys,
  toSimulatedError: (waitMs: number, error: LockBusyError) => LockError,
): void {
  if (preparedJobs.has(job)) return;
  preparedJobs.add(job);
  const timesOut = (): boolean => keys.timingOut.has(job.key);

  addInterceptor(job, 'ring', (args, ring) => (timesOut() ? Promise.resolve() : ring(...args)));
  addInterceptor(job, 'catchUpThrough', (args, catchUp) => (timesOut() ? job.syncSchedule() : catchUp(...args)));
  addInterceptor<Parameters<Job['runNow']>>(job, 'runNow', async ([work, options], runNow) => {
    if (!timesOut()) return await runNow(work, options);
    const { waitMs } = prepare({ wait: options?.wait ?? MAX_LEASE_MS });

    try {
      return await runNow(work, { ...options, wait: 0 });
    } catch (error) {
      throw error instanceof LockBusyError ? toSimulatedError(waitMs, error) : error;
    }
  });
}
