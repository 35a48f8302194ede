import { AsyncLocalStorage } from 'node:async_hooks';
import { LockUsageError } from '../../core/contract/errors.js';
import { isTickCommitted } from '../../core/recipes/once/tick-fence.js';
import { getMethodSchedule } from '../schedule/method.schedule.js';
import { getBoundLocker } from './lock.binding.js';
import type { LockRule } from './lock.rule.js';
import type { LockCallback, LockedMethod, Method } from '../decorators/method.description.js';

/** The application starts: what is called now is no timer's call. */
const starting = new AsyncLocalStorage<true>();

/** Calls a method with `once` to have it do what was missed. */
export function runAsCatchUp(work: () => unknown): unknown {
  return starting.run(true, work);
}

/** One call of a method with `once`: its timer has rung, or the application starts. */
export async function callJob(
  locked: LockedMethod,
  { options, catchUpMs }: LockRule['job'] & {},
  self: unknown,
  args: unknown[],
  isEarly: boolean,
  body: LockCallback,
): Promise<void> {
  const { name, property, rule } = locked;
  const locker = getBoundLocker(self, rule.backendName, name, isEarly);
  const scheduled = getMethodSchedule((self as Readonly<Record<string | symbol, Method>>)[property] as Method);
  if (!scheduled) throw missingScheduleError(name);
  const job = locker.job(locked.resolveKeys(self, args) as string, scheduled.schedule, options);
  const work: LockCallback = async (held) => {
    try {
      await body(held);
    } catch (error) {
      // A process that has died after its COMMIT has done all that is to be done.
      if (!isTickCommitted(error)) throw error;
    }
  };
  if (starting.getStore()) await starting.exit(() => job.catchUp(catchUpMs, work));
  else await job.ring(work);
}

export function missingScheduleError(name: string): LockUsageError {
  return new LockUsageError(
    `${name} has \`once: 'tick'\`, and no schedule. Put @Cron or @Interval above it; for work without one there is locks.once().`,
  );
}
