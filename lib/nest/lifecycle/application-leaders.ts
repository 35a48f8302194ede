import { Injectable, Logger, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { LockUsageError } from '../../core/contract/errors.js';
import { checkNamespace } from '../../core/diagnostics/namespace-check.js';
import type { Locker } from '../../core/locker.js';
import type { Lease } from '../../core/lease/lease.js';
import { getBoundLockService } from '../invocation/lock.binding.js';
import { formatMethodName } from '../metadata/lock.metadata.js';
import { type LeaderDefinition, getLeaderDefinitions, startedLeaders } from '../decorators/leader.decorator.js';
import { ApplicationLocks } from './application-locks.js';
import { discoverInstances } from './instances.js';
import { getLocker } from '../service/lock.service.js';
import { getModuleStrictMode } from '../service/locker.registry.js';

type LeaderInstance = Record<string | symbol, (lease: Lease) => unknown>;

/** A `@Leader` method of one instance. */
interface LeaderMethod extends LeaderDefinition {
  readonly name: string;
  readonly instance: LeaderInstance;
  readonly locker: Locker;
}

/**
 * Starts leader election for each `@Leader` method. There is one instance per application, even if LockModule is
 * imported several times.
 */
@Injectable()
export class ApplicationLeaders implements OnModuleInit, OnApplicationBootstrap {
  constructor(
    private readonly discovery: DiscoveryService,
    private readonly modules: ModulesContainer,
    private readonly application: ApplicationLocks,
  ) {}

  /** Refuses a leader before other modules start their timers, which would keep the process alive. */
  async onModuleInit(): Promise<void> {
    await this.application.lockers.closeIfRefused(() => findLeaders(this.discovery));
  }

  /** Searches again, because a hook may have loaded a module lazily. */
  onApplicationBootstrap(): Promise<void> {
    return this.application.lockers.closeIfRefused(() => {
      const leaders = findLeaders(this.discovery);
      startedLeaders.set(this.modules, new Set(leaders.map(({ instance }) => instance.constructor)));
      for (const leader of leaders) startElection(leader);
    });
  }
}

/** @throws LockUsageError if a `@Leader` method has no singleton instance with a LockService */
function findLeaders(discovery: DiscoveryService): LeaderMethod[] {
  return [...discoverInstances(discovery)].flatMap(({ instance, isSingleton }) =>
    getLeaderDefinitions(Object.getPrototypeOf(instance)).map((definition) =>
      toLeaderMethod(instance as LeaderInstance, definition, isSingleton),
    ),
  );
}

function toLeaderMethod(instance: LeaderInstance, definition: LeaderDefinition, isSingleton: boolean): LeaderMethod {
  const name = formatMethodName(instance, definition.property);

  if (!isSingleton) {
    throw new LockUsageError(
      `${name} is a @Leader, but its class is request-scoped or depends on a request-scoped provider. Make the class a singleton.`,
    );
  }

  const locker = getLocker(getBoundLockService(instance), definition.backendName, name);

  if (!locker) {
    throw new LockUsageError(
      `${name} is a @Leader, but NestJS did not create its instance, or LockService was replaced. Provide the class with useClass.`,
    );
  }

  checkNamespace(definition.options.namespace ?? '', getModuleStrictMode(locker));
  return { ...definition, name, instance, locker };
}

function startElection({ name, instance, locker, property, key, options }: LeaderMethod): void {
  const election = locker.lead(key, { method: name, ...options }, (lease) => instance[property]?.(lease));
  election.catch((error: unknown) => {
    new Logger('nestjs-locked').error(error);
  });
}
