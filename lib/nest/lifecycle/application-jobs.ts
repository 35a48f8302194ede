import { Injectable, Logger, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { LockUsageError } from '../../core/contract/errors.js';
import { callAtStart, unscheduled } from '../invocation/job.method.js';
import { boundLocks } from '../invocation/lock.binding.js';
import { callsReplaced, type LockedMember, lockedMethodsOf } from '../decorators/lock.metadata.js';
import { scheduleOf, type TimerKind } from '../schedule/method.schedule.js';
import { instancesOf } from './instances.js';
import { lockerOf } from '../module/lock.service.js';
import { checkStore } from './store.check.js';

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
    for (const { instance, isSingleton } of instancesOf(this.discovery)) {
      const prototype = Object.getPrototypeOf(instance) as Readonly<Record<string | symbol, unknown>>;
      for (const member of lockedMethodsOf(prototype)) {
        if (!member.rule.job || isReplaced(member, prototype[member.property])) continue;
        refuseTwins(jobs, member);
        await this.#check(instance, member, isSingleton);
      }
    }
  }

  onApplicationBootstrap(): void {
    for (const start of this.#starts.splice(0)) {
      const caughtUp = callAtStart(start) as Promise<unknown>;
      caughtUp.catch((error: unknown) => {
        new Logger('nestjs-locked').error(error);
      });
    }
  }

  async #check(instance: object, { name, property, rule }: LockedMember, isSingleton: boolean): Promise<void> {
    const present = (instance as Readonly<Record<string | symbol, () => unknown>>)[property];
    const scheduled = present && scheduleOf(present);
    if (!scheduled) throw unscheduled(name);
    if (!isSingleton) {
      throw new LockUsageError(
        `${name} has a schedule, but its class is made anew for each request. Make it a singleton.`,
      );
    }
    const locker = lockerOf(boundLocks(instance), rule.store, name);
    // A mock: told when the method is called.
    if (!locker) return;
    await checkStore(locker, () => locker.jobStatus(name));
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
  return present !== method && !(typeof present === 'function' && callsReplaced(present, property));
}

/** What the one has done would count as done for the other. @throws LockUsageError */
function refuseTwins(jobs: Map<string, string>, { name, rule }: LockedMember): void {
  const key = JSON.stringify([rule.store, rule.job?.options.namespace, rule.job?.key]);
  const other = jobs.get(key) ?? name;
  jobs.set(key, name);
  if (other === name) return;
  throw new LockUsageError(`${other} and ${name} are jobs with the same key. Give each its own.`);
}
