import { Injectable, Logger, Module, type OnApplicationShutdown } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import type { Locker } from '../../core/locker.js';
import { FARTHEST, setModuleDistance } from './module-order.js';
import { LockerRegistry } from '../module/locker.registry.js';

/** Ends the locks of an application after all its other modules have ended: until then their work may need locks. */
@Injectable()
export class ApplicationLocks implements OnApplicationShutdown {
  readonly lockers = new LockerRegistry();
  /** When work under the locks has had enough time to end, in monotonic ms. */
  readonly #drained = new Map<Locker, { readonly at: number; readonly timer: NodeJS.Timeout }>();

  constructor(modules: ModulesContainer) {
    // BullMQ's workers end in a global module.
    setModuleDistance(modules, ApplicationLocksModule, FARTHEST);
  }

  /** Work in progress has `drainMs` to end, whatever the other modules wait for. */
  drain(locker: Locker, drainMs: number): void {
    if (this.#drained.has(locker)) return;
    const timer = setTimeout(() => {
      void closeLocker(locker, 0);
    }, drainMs);
    this.#drained.set(locker, { at: performance.now() + drainMs, timer });
  }

  async onApplicationShutdown(): Promise<void> {
    const ends = [...this.#drained].map(async ([locker, { at, timer }]) => {
      clearTimeout(timer);
      await closeLocker(locker, Math.max(0, at - performance.now()));
    });
    await Promise.all(ends);
  }
}

/** NestJS makes a module of which there is only one kind once per application, however many LockModules import it. */
@Module({ providers: [ApplicationLocks], exports: [ApplicationLocks] })
export class ApplicationLocksModule {}

/** The rest of the application must close too, whatever a store says. */
export async function closeLocker(locker: Locker, drainMs: number): Promise<void> {
  try {
    await locker.close({ drain: drainMs });
  } catch (error) {
    new Logger('nestjs-locked').error(error);
  }
}
