import type { OnModuleInit, Provider } from '@nestjs/common';
import { DiscoveryService, ModuleRef, ModulesContainer } from '@nestjs/core';
import { beginStartup } from '../schedule/startup-gate.js';
import { LockerRegistry } from '../service/locker.registry.js';
import { trackCopiedInstances } from './forward-ref.js';
import { ShutdownSequence } from './shutdown/shutdown.sequence.js';

/** The Lockers of the application, and their shutdown. */
export class ApplicationLocks implements OnModuleInit {
  readonly lockers = new LockerRegistry();
  readonly shutdown: ShutdownSequence;
  #endStartup: (() => void) | undefined;

  constructor(modules: ModulesContainer) {
    this.shutdown = new ShutdownSequence(new DiscoveryService(modules));
  }

  async onModuleInit(): Promise<void> {
    await this.lockers.closeIfRefused(() => this.lockers.markStarted());
    this.#endStartup ??= beginStartup(await this.lockers.all());
  }

  /** Call this when the hooks of all other modules have run. */
  endStartup(): void {
    this.#endStartup?.();
  }
}

const locksByApplication = new WeakMap<ModulesContainer, ApplicationLocks>();

/**
 * Provides one instance per application. NestJS 10 creates the providers of a running module again when a lazily loaded
 * module imports it, and a second instance would know none of the open Lockers.
 */
export const APPLICATION_LOCKS_PROVIDER: Provider = {
  provide: ApplicationLocks,
  useFactory(modules: ModulesContainer, moduleRef: ModuleRef) {
    trackCopiedInstances(moduleRef);
    const locks = locksByApplication.get(modules) ?? new ApplicationLocks(modules);
    locksByApplication.set(modules, locks);
    return locks;
  },
  inject: [ModulesContainer, ModuleRef],
};
