import { Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { LockUsageError } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import { getBoundLockService } from '../invocation/lock.binding.js';
import { formatMethodName } from '../metadata/lock.metadata.js';
import { type LeaderDefinition, getLeaderDefinitions, startedApplications } from '../decorators/leader.decorator.js';
import { discoverInstances } from './instances.js';
import { getLocker } from '../service/lock.service.js';

type LeaderInstance = Record<string | symbol, (lease: Lease) => unknown>;

/**
 * Starts leader election for each `@Leader` method. There is one instance per application, even if LockModule is
 * imported several times.
 */
@Injectable()
export class ApplicationLeaders implements OnApplicationBootstrap {
  constructor(
    private readonly discovery: DiscoveryService,
    private readonly modules: ModulesContainer,
  ) {}

  /** @throws LockUsageError if a `@Leader` method has no singleton instance with a LockService */
  onApplicationBootstrap(): void {
    startedApplications.add(this.modules);

    for (const { instance, isSingleton } of discoverInstances(this.discovery)) {
      for (const definition of getLeaderDefinitions(Object.getPrototypeOf(instance))) {
        const name = formatMethodName(instance, definition.property);

        if (!isSingleton) {
          throw new LockUsageError(
            `${name} is a @Leader, but its class is request-scoped or depends on a request-scoped provider. Make the class a singleton.`,
          );
        }

        this.#startElection(instance as LeaderInstance, definition, name);
      }
    }
  }

  #startElection(
    instance: LeaderInstance,
    { property, key, options, backendName }: LeaderDefinition,
    name: string,
  ): void {
    const locker = getLocker(getBoundLockService(instance), backendName, name);

    if (!locker) {
      throw new LockUsageError(
        `${name} is a @Leader, but NestJS did not create its instance, or LockService was replaced. Provide the class with useClass.`,
      );
    }

    const election = locker.lead(key, { method: name, ...options }, (lease) => instance[property]?.(lease));
    election.catch((error: unknown) => {
      new Logger('nestjs-locked').error(error);
    });
  }
}
