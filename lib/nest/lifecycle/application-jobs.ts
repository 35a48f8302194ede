import { Injectable, Logger, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { LockUsageError } from '../../core/contract/errors.js';
import { runAsCatchUp, missingScheduleError } from '../invocation/job.method.js';
import { getBoundLockService } from '../invocation/lock.binding.js';
import { mayCallSuper, type LockedMember, getLockedMethods } from '../decorators/lock.metadata.js';
import { getMethodSchedule, type TimerKind } from '../schedule/method.schedule.js';
import { discoverInstances } from './instances.js';
import { getLocker } from '../module/lock.service.js';
import { checkBackend } from './backend.check.js';

/** Injection token of the ScheduleModule options, which say whether cron jobs and intervals are enabled. */
const SCHEDULE_MODULE_OPTIONS = 'SCHEDULE_MODULE_OPTIONS';

/**
 * Validates the application's `once: 'tick'` methods at startup, and runs the catch-up of those that are scheduled in
 * this process.
 */
@Injectable()
export class ApplicationJobs implements OnModuleInit, OnApplicationBootstrap {
  readonly #catchUps: (() => unknown)[] = [];

  constructor(private readonly discovery: DiscoveryService) {}

  /**
   * @throws LockUsageError, LockOptionsError or LockBackendError if a job is misconfigured and would fail when it runs
   */
  async onModuleInit(): Promise<void> {
    const jobs = new Map<string, string>();
    for (const { instance, isSingleton } of discoverInstances(this.discovery)) {
      const prototype = Object.getPrototypeOf(instance) as Readonly<Record<string | symbol, unknown>>;
      for (const member of getLockedMethods(prototype)) {
        if (!member.rule.job || isOverridden(member, prototype[member.property])) continue;
        assertUniqueKey(jobs, member);
        await this.#register(instance, member, isSingleton);
      }
    }
  }

  onApplicationBootstrap(): void {
    for (const catchUp of this.#catchUps.splice(0)) {
      const caughtUp = runAsCatchUp(catchUp) as Promise<unknown>;
      caughtUp.catch((error: unknown) => {
        new Logger('nestjs-locked').error(error);
      });
    }
  }

  async #register(instance: object, { name, property, rule }: LockedMember, isSingleton: boolean): Promise<void> {
    const currentMethod = (instance as Readonly<Record<string | symbol, () => unknown>>)[property];
    const scheduled = currentMethod && getMethodSchedule(currentMethod);
    if (!scheduled) throw missingScheduleError(name);
    if (!isSingleton) {
      throw new LockUsageError(
        `${name} uses \`once: 'tick'\`, but its class is request-scoped or depends on a request-scoped provider. Make the class a singleton.`,
      );
    }
    const locker = getLocker(getBoundLockService(instance), rule.backendName, name);
    // LockService was replaced, probably by a mock. The method throws if it is called.
    if (!locker) return;
    await checkBackend(locker, () => locker.jobStatus(name));
    if (scheduled.isDisabled || !this.#isTimerEnabled(scheduled.kind)) return;
    this.#catchUps.push(async () => {
      await Reflect.apply(currentMethod, instance, []);
    });
  }

  #isTimerEnabled(kind: TimerKind): boolean {
    const modules = this.discovery.getProviders().filter(({ token }) => token === SCHEDULE_MODULE_OPTIONS);
    return modules.some(({ instance }) => (instance as Partial<Record<TimerKind, boolean>>)[kind] !== false);
  }
}

/** Whether a subclass overrides the method without calling it through `super`. */
function isOverridden({ method, property }: LockedMember, currentMethod: unknown): boolean {
  return currentMethod !== method && !(typeof currentMethod === 'function' && mayCallSuper(currentMethod, property));
}

/**
 * @throws LockUsageError if two jobs share a key, because a tick that one job ran would also count as done for the
 * other
 */
function assertUniqueKey(jobs: Map<string, string>, { name, rule }: LockedMember): void {
  const key = JSON.stringify([rule.backendName, rule.job?.options.namespace, rule.job?.key]);
  const other = jobs.get(key) ?? name;
  jobs.set(key, name);
  if (other === name) return;
  throw new LockUsageError(`The jobs ${other} and ${name} use the same key. Give each job its own key.`);
}
