import type { DynamicModule, OnApplicationShutdown, OnModuleInit, Type } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService, ModulesContainer } from '@nestjs/core';
import type { Locker } from '../core/locker.js';
import { getLeaderDefinitions } from '../nest/decorators/leader.decorator.js';
import { getLockedMethods } from '../nest/metadata/lock.metadata.js';
import { ApplicationLocks } from '../nest/lifecycle/application-locks.js';
import { ApplicationLocksModule } from '../nest/lifecycle/application-locks.module.js';
import { discoverInstances } from '../nest/lifecycle/instances.js';
import { FARTHEST, setModuleDistance } from '../nest/lifecycle/module-order.js';
import { NESTJS, preventModuleMerging } from '../nest/lifecycle/nestjs-version.js';
import type { LockInstrumentation } from './attachment.js';
import { type LockLabels, toLockLabels } from './labels.js';

/** @param declared the labels of the application's lock decorators */
type Instrument = (lockers: readonly Locker[], declared: readonly LockLabels[]) => LockInstrumentation;

/** Attaches an integration to all Lockers of one application, from startup until shutdown. */
class ApplicationInstrumentation implements OnModuleInit, OnApplicationShutdown {
  private instrumentation: LockInstrumentation | undefined;

  constructor(
    private readonly application: ApplicationLocks,
    private readonly discovery: DiscoveryService,
    private readonly instrument: Instrument,
  ) {}

  async onModuleInit(): Promise<void> {
    const lockers = await this.application.lockers.all();
    this.instrumentation = this.instrument(lockers, [...findDeclaredLabels(this.discovery, lockers)]);
  }

  onApplicationShutdown(): void {
    const close = (): void => this.instrumentation?.close();
    if (NESTJS.shutsDownInReverse) close();
    else this.application.shutdown.afterClosing(close);
  }
}

/** Builds the result of `forRoot()` for the Prometheus and OpenTelemetry modules. */
export function createInstrumentationModule(module: Type, instrument: Instrument): DynamicModule {
  const useFactory = (application: ApplicationLocks, discovery: DiscoveryService, modules: ModulesContainer) => {
    // Starts first and shuts down last, so that it sees the locks in the lifecycle hooks of other modules.
    setModuleDistance(modules, module, FARTHEST);
    return new ApplicationInstrumentation(application, discovery, instrument);
  };

  const inject = [ApplicationLocks, DiscoveryService, ModulesContainer];
  return {
    module,
    imports: [DiscoveryModule, ApplicationLocksModule],
    providers: [{ provide: ApplicationInstrumentation, useFactory, inject }, ...preventModuleMerging()],
  };
}

function* findDeclaredLabels(discovery: DiscoveryService, lockers: readonly Locker[]): Generator<LockLabels> {
  for (const { instance } of discoverInstances(discovery)) {
    const prototype: unknown = Object.getPrototypeOf(instance);

    for (const { rule } of getLockedMethods(prototype)) {
      // LockModule reports an unknown backend name.
      const locker = lockers.find(({ name }) => name === rule.backendName);
      if (locker) yield toLockLabels(locker.name, { label: rule.label, role: rule.job && 'job' });
    }

    for (const { backendName, options } of getLeaderDefinitions(prototype)) {
      yield toLockLabels(backendName, { label: options.label ?? '', role: 'leader' });
    }
  }
}
