import type { Locker } from '../../core/locker.js';
import { getLockedMethods } from '../../nest/decorators/lock.metadata.js';
import { callWithAction } from '../../nest/invocation/job.method.js';
import { getFullKey, setJobFinder } from '../../nest/schedule/job-table.js';

type Methods = Readonly<Record<string | symbol, () => unknown>>;

/**
 * Lets `runJob()` find the `once: 'tick'` methods of a test. The search happens on each call, because most tests never
 * initialise their module.
 */
export function findJobsIn(locker: Locker, getInstances: () => Iterable<object>): void {
  setJobFinder(locker, (fullKey) => {
    for (const instance of getInstances()) {
      for (const { property, rule } of getLockedMethods(Object.getPrototypeOf(instance))) {
        const { job, backendName } = rule;
        if (!job || backendName !== locker.name) continue;
        if (getFullKey(locker, job.getKey(instance), job.options) !== fullKey) continue;
        const call = (): unknown => (instance as Methods)[property]?.();
        return { runNow: (options) => callWithAction(job, (found, body) => found.runNow(body, options), call) };
      }
    }
    return undefined;
  });
}
