import { AsyncLocalStorage } from 'node:async_hooks';
import { LockUsageError } from '../../core/contract/errors.js';
import { isTickCommitted } from '../../core/recipes/once/tick-fence.js';
import { getMethodSchedule } from '../schedule/method.schedule.js';
import { getBoundLocker } from './lock.binding.js';
import type { LockRule } from './lock.rule.js';
import type { LockCallback, LockedMethod, Method } from '../decorators/method.description.js';

/** Set during the catch-up call at startup, to distinguish it from a call by the scheduler. */
const catchUpContext = new AsyncLocalStorage<true>();

/** Runs a callback that calls a `once: 'tick'` method, so that the method catches up on a missed tick. */
export function runAsCatchUp(callback: () => unknown): unknown {
  return catchUpContext.run(true, callback);
}

/** Handles one call of a `once: 'tick'` method, either by the scheduler or as the catch-up at startup. */
export async function callJob(
  locked: LockedMethod,
  { options, catchUpMs }: LockRule['job'] & {},
  self: unknown,
  args: unknown[],
  isInConstructor: boolean,
  body: LockCallback,
): Promise<void> {
  const { name, property, rule } = locked;
  const locker = getBoundLocker(self, rule.backendName, name, isInConstructor);
  const scheduled = getMethodSchedule((self as Readonly<Record<string | symbol, Method>>)[property] as Method);
  if (!scheduled) throw missingScheduleError(name);
  const job = locker.job(locked.resolveKeys(self, args) as string, scheduled.schedule, options);
  const runTick: LockCallback = async (held) => {
    try {
      await body(held);
    } catch (error) {
      // An earlier attempt committed this tick before its process crashed, so the tick counts as done.
      if (!isTickCommitted(error)) throw error;
    }
  };
  if (catchUpContext.getStore()) await catchUpContext.exit(() => job.catchUp(catchUpMs, runTick));
  else await job.ring(runTick);
}

export function missingScheduleError(name: string): LockUsageError {
  return new LockUsageError(
    `${name} uses \`once: 'tick'\` but has no schedule. Add @Cron or @Interval to the method, or use LockService.once() for unscheduled work.`,
  );
}
