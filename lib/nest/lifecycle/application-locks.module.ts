import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { setImmediate } from 'node:timers/promises';
import { Injectable, Logger, Module, type OnApplicationShutdown } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { lockChannels, type TroubleEvent } from '../../core/diagnostics/channel.js';
import type { Locker } from '../../core/locker.js';
import { getMessageLog } from '../messages/message.log.js';
import { FARTHEST, setModuleDistance } from './module-order.js';
import { LockerRegistry } from '../module/locker.registry.js';

/**
 * Closes the application's Lockers after all other modules have shut down, because those modules may need locks until
 * then.
 */
@Injectable()
export class ApplicationLocks implements OnApplicationShutdown {
  readonly lockers = new LockerRegistry();
  /** `shutdown.wait` in ms, for each Locker. */
  readonly shutdownWaits = new Map<Locker, number>();
  /** `shutdown.drain` in ms, for each Locker. The wait for running calls deducts the time that it has taken. */
  readonly drainTimeouts = new Map<Locker, number>();
  /** The Lockers that are draining. `at` is when their holders' time ends, in monotonic ms. */
  readonly #draining = new Map<Locker, { readonly at: number; readonly timer: NodeJS.Timeout }>();

  constructor(modules: ModulesContainer) {
    // This module must shut down even after global modules, because BullMQ closes its workers in one.
    setModuleDistance(modules, ApplicationLocksModule, FARTHEST);
  }

  /** Closes the Locker after `drainMs` at the latest, even if other modules are still shutting down. */
  drain(locker: Locker, drainMs: number): void {
    if (this.#draining.has(locker)) return;
    const timer = setTimeout(() => {
      void closeLocker(locker, 0);
    }, drainMs);
    this.#draining.set(locker, { at: performance.now() + (this.drainTimeouts.get(locker) ?? 0), timer });
  }

  async onApplicationShutdown(): Promise<void> {
    const closing = [...this.#draining].map(async ([locker, { at, timer }]) => {
      clearTimeout(timer);
      await closeLocker(locker, Math.max(0, at - performance.now()));
    });
    await Promise.all(closing);
    // Closing drops the events that were late for the backlog, for example because of a slow guard.
    await setImmediate();
    for (const locker of this.drainTimeouts.keys()) getMessageLog(locker).flush();
  }
}

/** A static module, so NestJS creates it once per application, no matter how many LockModules import it. */
@Module({ providers: [ApplicationLocks], exports: [ApplicationLocks] })
export class ApplicationLocksModule {}

/** Logs a failure instead of throwing, so that the rest of the application still shuts down. */
export async function closeLocker(locker: Locker, drainMs: number): Promise<void> {
  const logger = new Logger('nestjs-locked');
  const onTrouble = (event: unknown): void => {
    const { locker: id, error } = event as TroubleEvent;
    if (id !== locker.id) return;
    unsubscribe(lockChannels.trouble.name, onTrouble);
    logger.warn(
      `A lock may stay held until its lease expires, because the backend failed during shutdown. If it uses a connection of the application, close that connection after LockModule. ${String(error)}`,
    );
  };
  if (locker.counts().held > 0) subscribe(lockChannels.trouble.name, onTrouble);
  try {
    await locker.close({ drain: drainMs });
  } catch (error) {
    logger.error(error);
  } finally {
    unsubscribe(lockChannels.trouble.name, onTrouble);
  }
}
