import type { DiscoveryService } from '@nestjs/core';
import type { CronJobLike } from './cron-job.js';
import { type DeclaredTimer, getDeclaredTimer } from './method.schedule.js';

/** Injection token of the ScheduleModule options. It identifies the module. */
const SCHEDULE_MODULE_OPTIONS = 'SCHEDULE_MODULE_OPTIONS';

interface SchedulerRegistry {
  getCronJobs(): ReadonlyMap<string, CronJobLike>;
  getIntervals(): readonly string[];
  addCronJob(name: string, cronJob: CronJobLike): void;
}

/**
 * The private state of `SchedulerOrchestrator`: the decorated methods that it has mounted, by their name in the
 * registry. A method without a name gets a random one, which is stored only here.
 */
interface Orchestrator {
  readonly cronJobs: Readonly<Record<string, { readonly options: object }>>;
  readonly intervals: Readonly<Record<string, { readonly timeout: unknown }>>;
}

type Wrapper = ReturnType<DiscoveryService['getProviders']>[number];
type CronJobListener = (cronJob: CronJobLike) => void;

/** Finds the timers that `@nestjs/schedule` has mounted for decorated methods. Create it after they are mounted. */
export class MountedTimers {
  /** One entry for each import of `ScheduleModule.forRoot()`. */
  readonly #schedulers: { readonly registry: SchedulerRegistry; readonly orchestrator: Orchestrator }[] = [];
  /** The singletons, in the order in which `@nestjs/schedule` mounts their methods. */
  readonly #instances: unknown[];

  constructor(discovery: DiscoveryService) {
    const providers = discovery.getProviders();
    for (const { host } of providers.filter(({ token }) => token === SCHEDULE_MODULE_OPTIONS)) {
      const siblings = providers.filter((provider) => provider.host === host);
      const registry = findByMethod(siblings, 'getCronJobs') as SchedulerRegistry | undefined;
      const orchestrator = findByMethod(siblings, 'mountCron') as Orchestrator | undefined;
      if (registry && orchestrator) this.#schedulers.push({ registry, orchestrator });
    }
    this.#instances = [...discovery.getControllers(), ...providers]
      .filter((wrapper) => wrapper.isDependencyTreeStatic())
      .map(({ instance }): unknown => instance);
  }

  /** Whether the timer of an `@Interval` is running. Intervals without a name can only be identified by their delay. */
  hasInterval({ name, options }: DeclaredTimer & { readonly kind: 'interval' }): boolean {
    return this.#schedulers.some(({ registry, orchestrator }) =>
      registry
        .getIntervals()
        .some((mountedName) =>
          name === undefined
            ? Object.is(orchestrator.intervals[mountedName]?.timeout, options.timeout)
            : mountedName === name,
        ),
    );
  }

  /**
   * Calls `listener` with the `CronJob` of a `@Cron` method if it is mounted, and with each `CronJob` that the
   * application later adds under the same name.
   */
  watchCronJob(instance: object, property: string | symbol, timer: DeclaredTimer, listener: CronJobListener): void {
    const position = this.#instances.filter((other) => hasTimer(other, property, timer)).indexOf(instance);
    for (const { registry, orchestrator } of this.#schedulers) {
      // All instances of a class share the decorator's options.
      const mounted = Object.entries(orchestrator.cronJobs).filter(([, { options }]) => options === timer.options);
      const name = (mounted[position] ?? mounted[0])?.[0];
      if (name === undefined) continue;
      const cronJob = registry.getCronJobs().get(name);
      if (cronJob) listener(cronJob);
      const addCronJob = registry.addCronJob.bind(registry);
      registry.addCronJob = (addedName, added) => {
        addCronJob(addedName, added);
        if (addedName === name) listener(added);
      };
    }
  }
}

function findByMethod(wrappers: readonly Wrapper[], method: string): unknown {
  return wrappers.find(({ instance }) => typeof Reflect.get(Object(instance) as object, method) === 'function')
    ?.instance;
}

/** Reads only the prototype chain's data properties, because a getter of an unrelated provider may throw. */
function hasTimer(instance: unknown, property: string | symbol, { options }: DeclaredTimer): boolean {
  if (typeof instance !== 'object' || instance === null) return false;
  for (let owner: unknown = Object.getPrototypeOf(instance); owner !== null; owner = Object.getPrototypeOf(owner)) {
    const method: unknown = Object.getOwnPropertyDescriptor(owner, property)?.value;
    if (typeof method === 'function') return getDeclaredTimer(method)?.options === options;
  }
  return false;
}
