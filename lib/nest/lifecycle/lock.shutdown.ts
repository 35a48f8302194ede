import type { BeforeApplicationShutdown, OnApplicationShutdown } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { parseDuration } from '../../core/contract/duration.js';
import type { Locker } from '../../core/locker.js';
import { assertKnownOptions } from '../../core/contract/option-checks.js';
import { type ApplicationLocks, ApplicationLocksModule, closeLocker } from './application-locks.module.js';
import type { ShutdownOptions } from '../module/lock.options.js';
import type { Lockers } from '../module/lock.service.js';
import { closeSiblingImportsLast } from './module-order.js';

/**
 * Shuts down the Lockers of one LockModule in two steps. While the server still handles requests, waits are capped at
 * `shutdown.wait`. After the server has closed, holders get `shutdown.drain` to finish.
 */
export class LockShutdown implements BeforeApplicationShutdown, OnApplicationShutdown {
  readonly #waitMs: number;
  readonly #drainMs: number;

  constructor(
    private readonly lockers: Lockers,
    private readonly application: Pick<ApplicationLocks, 'drain' | 'drainTimeouts' | 'shutdownWaits'>,
    modules: ModulesContainer,
    { wait = 1_000, drain = 10_000, ...unknown }: ShutdownOptions = {},
  ) {
    assertKnownOptions(unknown, ['wait', 'drain'], 'shutdown');
    this.#waitMs = parseDuration('shutdown.wait', wait);
    this.#drainMs = parseDuration('shutdown.drain', drain);
    for (const locker of lockers.values()) {
      application.shutdownWaits.set(locker, this.#waitMs);
      application.drainTimeouts.set(locker, this.#drainMs);
    }
    // The module that provides a borrowed connection must not close it before the locks are released.
    if (this.#borrowingLockers.length > 0) closeSiblingImportsLast(modules, ApplicationLocksModule);
  }

  beforeApplicationShutdown(): void {
    for (const locker of this.lockers.values()) locker.quiesce(this.#waitMs);
  }

  /**
   * Closes the Lockers that use the application's connections now, because the application may close those connections
   * next. Lockers with their own connections stay open for other modules, until the drain deadline.
   */
  async onApplicationShutdown(): Promise<void> {
    const lockers = [...this.lockers.values()];
    for (const locker of lockers) {
      if (locker.backend.ownsConnections) this.application.drain(locker, this.#drainMs);
    }
    const { drainTimeouts } = this.application;
    await Promise.all(this.#borrowingLockers.map((locker) => closeLocker(locker, drainTimeouts.get(locker) ?? 0)));
  }

  /** The Lockers whose backends use connections that the application owns. */
  get #borrowingLockers(): Locker[] {
    return [...this.lockers.values()].filter((locker) => !locker.backend.ownsConnections);
  }
}
