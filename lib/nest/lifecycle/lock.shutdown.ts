import type { BeforeApplicationShutdown, OnApplicationShutdown } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { parseDuration } from '../../core/contract/duration.js';
import type { Locker } from '../../core/locker.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { type ApplicationLocks, ApplicationLocksModule, closeLocker } from './application-locks.module.js';
import type { ShutdownOptions } from '../module/lock.options.js';
import type { Lockers } from '../module/lock.service.js';
import { closeSiblingImportsLast } from './module-order.js';

/** Ends the locks in two steps: first nobody waits long any more; then, when the server is closed, work under locks has some time to end. */
export class LockShutdown implements BeforeApplicationShutdown, OnApplicationShutdown {
  readonly #waitMs: number;
  readonly #drainMs: number;

  constructor(
    private readonly lockers: Lockers,
    private readonly application: Pick<ApplicationLocks, 'drain'>,
    modules: ModulesContainer,
    { wait = 1_000, drain = 10_000, ...unknown }: ShutdownOptions = {},
  ) {
    for (const name of Object.keys(unknown)) {
      throw new LockOptionsError(`shutdown.${name}`, 'is unknown here; known are wait, drain.');
    }
    this.#waitMs = parseDuration('shutdown.wait', wait);
    this.#drainMs = parseDuration('shutdown.drain', drain);
    // The module that their client comes from must not close it before the keys are back.
    if (this.#borrowers.length > 0) closeSiblingImportsLast(modules, ApplicationLocksModule);
  }

  beforeApplicationShutdown(): void {
    for (const locker of this.lockers.values()) locker.quiesce(this.#waitMs);
  }

  /** Over a client that the application may close next, the keys go back now; others are kept as long as modules may need them. */
  async onApplicationShutdown(): Promise<void> {
    const lockers = [...this.lockers.values()];
    for (const locker of lockers) {
      if (locker.backend.ownsConnections) this.application.drain(locker, this.#drainMs);
    }
    await Promise.all(this.#borrowers.map((locker) => closeLocker(locker, this.#drainMs)));
  }

  /** Those on connections of the application. */
  get #borrowers(): Locker[] {
    return [...this.lockers.values()].filter((locker) => !locker.backend.ownsConnections);
  }
}
