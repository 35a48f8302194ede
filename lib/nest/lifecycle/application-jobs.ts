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

/** Token of the options of ScheduleModule, which say what timers it has. */
const SCHEDULE_MODULE_OPTIONS = 'SCHEDULE_MODULE_OPTIONS';

/** Has the `once` methods of an application do what they have missed, where this process has their timers. */
@Injectable()
export class ApplicationJobs implements OnModuleInit, OnApplicationBootstrap {
  readonly #starts: (() => unknown)[] = [];

  constructor(private readonly discovery: DiscoveryService) {}

  /** @throws LockUsageError, LockOptionsError, LockBackendError for what could only fail later */
  async onModuleInit(): Promise<void> {
    const jobs = new Map<string, string>();
    for (const { instance, isSingleton } of discoverInstances(this.discovery)) {
      const prototype = Object.getPrototypeOf(instance) as Readonly<Record<string | symbol, unknown>>;
      for (const member of getLockedMethods(prototype)) {
        if (!member.rule.job || isReplaced(member, prototype[member.property])) continue;
        refuseTwins(jobs, member);
        await this.#check(instance, member, isSingleton);
      }
    }
  }

  onApplicationBootstrap(): void {
    for (const start of this.#starts.splice(0)) {
      const caughtUp = runAsCatchUp(start) as Promise<unknown>;
      caughtUp.catch((error: unknown) => {
        new Logger('nestjs-locked').error(error);
      });
    }
  }

  async #check(instance: object, { name, property, rule }: LockedMember, isSingleton: boolean): Promise<void> {
    const present = (instance as Readonly<Record<string | symbol, () => unknown>>)[property];
    const scheduled = present && getMethodSchedule(present);
    if (!scheduled) throw missingScheduleError(name);
    if (!isSingleton) {
      throw new LockUsageError(
        `${name} has a schedule, but its class is made anew for each request. Make it a singleton.`,
      );
    }
    const locker = getLocker(getBoundLockService(instance), rule.backendName, name);
    // A mock: told when the method is called.
    if (!locker) return;
    await checkBackend(locker, () => locker.jobStatus(name));
    if (scheduled.isDisabled || !this.#hasTimers(scheduled.kind)) return;
    this.#starts.push(async () => {
      await Reflect.apply(present, instance, []);
    });
  }

  #hasTimers(kind: TimerKind): boolean {
    const modules = this.discovery.getProviders().filter(({ token }) => token === SCHEDULE_MODULE_OPTIONS);
    return modules.some(({ instance }) => (instance as Partial<Record<TimerKind, boolean>>)[kind] !== false);
  }
}

/** Whether a class below has put another method in its place, which does not call it. */
function isReplaced({ method, property }: LockedMember, present: unknown): boolean {
  return present !== method && !(typeof present === 'function' && mayCallSuper(present, property));
}

/** What the one has done would count as done for the other. @throws LockUsageError */
function refuseTwins(jobs: Map<string, string>, { name, rule }: LockedMember): void {
  const key = JSON.stringify([rule.backendName, rule.job?.options.namespace, rule.job?.key]);
  const other = jobs.get(key) ?? name;
  jobs.set(key, name);
  if (other === name) return;
  throw new LockUsageError(`${other} and ${name} are jobs with the same key. Give each its own.`);
}
