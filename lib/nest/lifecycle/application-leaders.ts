import { Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { LockUsageError } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import { getBoundLockService } from '../invocation/lock.binding.js';
import { formatMethodName } from '../decorators/lock.metadata.js';
import { type LeaderDefinition, getLeaderDefinitions } from '../decorators/leader.decorator.js';
import { discoverInstances } from './instances.js';
import { getLocker } from '../module/lock.service.js';

type Leading = Record<string | symbol, (lease: Lease) => unknown>;

/** Has the `@Leader` methods of an application stand for their roles, each once, however many LockModules there are. */
@Injectable()
export class ApplicationLeaders implements OnApplicationBootstrap {
  constructor(private readonly discovery: DiscoveryService) {}

  /** @throws LockUsageError naming a method that nobody could call */
  onApplicationBootstrap(): void {
    for (const { instance, isSingleton } of discoverInstances(this.discovery)) {
      const prototype = Object.getPrototypeOf(instance) as object | null;
      for (const role of prototype ? getLeaderDefinitions(prototype) : []) {
        const name = formatMethodName(instance, role.property);
        if (!isSingleton) {
          throw new LockUsageError(
            `${name} is a @Leader, but its class is made anew for each request. Make it a singleton.`,
          );
        }
        this.#stand(instance as Leading, role, name);
      }
    }
  }

  #stand(instance: Leading, { property, key, options, backendName: store }: LeaderDefinition, name: string): void {
    const locker = getLocker(getBoundLockService(instance), store, name);
    if (!locker)
      throw new LockUsageError(
        `${name} is a @Leader, but its instance was not made by NestJS. Provide it with useClass.`,
      );
    const leading = locker.lead(key, options, (lease) => instance[property]?.(lease));
    leading.catch((error: unknown) => {
      new Logger('nestjs-locked').error(error);
    });
  }
}
