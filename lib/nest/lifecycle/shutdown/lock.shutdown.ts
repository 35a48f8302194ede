import type { BeforeApplicationShutdown, OnApplicationShutdown } from '@nestjs/common';
import type { ShutdownOptions } from '../../service/lock.options.js';
import type { Lockers } from '../../service/lock.service.js';
import { NESTJS } from '../nestjs-version.js';
import { ShutdownBudget } from './shutdown.budget.js';
import type { ShutdownSequence } from './shutdown.sequence.js';

/** Adds the Lockers of one LockModule to the application's shutdown. */
export class LockShutdown implements BeforeApplicationShutdown, OnApplicationShutdown {
  constructor(
    private readonly lockers: Lockers,
    private readonly shutdown: ShutdownSequence,
    options: ShutdownOptions | undefined,
  ) {
    for (const locker of lockers.values()) shutdown.add(locker, new ShutdownBudget(options));
  }

  beforeApplicationShutdown(): void {
    if (NESTJS.shutsDownInReverse) this.shutdown.limitWaits(new Set(this.lockers.values()));
  }

  async onApplicationShutdown(): Promise<void> {
    await this.shutdown.beginClosing(new Set(this.lockers.values()));
  }
}
