import { Injectable, Module, type OnApplicationShutdown, type OnModuleDestroy } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService, ModulesContainer } from '@nestjs/core';
import { ApplicationCheck } from './application.check.js';
import { ApplicationJobs } from './application-jobs.js';
import { ApplicationLeaders } from './application-leaders.js';
import { ApplicationLocks, ApplicationLocksModule } from './application-locks.module.js';
import { ApplicationMessages } from './application-messages.js';
import { pauseBullWorkers } from './bullmq-workers.js';
import { NEAREST, setModuleDistance } from './module-order.js';
import { finishRunningCalls } from './running-calls.js';

/** Ends the work under locks before other modules shut down, because that work may depend on those modules. */
@Injectable()
class BackgroundTasksShutdown implements OnModuleDestroy, OnApplicationShutdown {
  constructor(
    private readonly locks: ApplicationLocks,
    private readonly messages: ApplicationMessages,
    private readonly discovery: DiscoveryService,
    modules: ModulesContainer,
  ) {
    setModuleDistance(modules, BackgroundTasksModule, NEAREST);
  }

  async onModuleDestroy(): Promise<void> {
    for (const locker of await this.locks.lockers.all()) locker.stepDown();
  }

  /**
   * Runs after the transports have closed, so no further events arrive. It runs before the same hook of all other
   * modules, so events and running calls still have their database connections.
   */
  async onApplicationShutdown(): Promise<void> {
    await this.messages.drain();
    await pauseBullWorkers(this.discovery);
    const { drainTimeouts } = this.locks;
    const finishing = [...drainTimeouts].map(async ([locker, ms]) => {
      drainTimeouts.set(locker, await finishRunningCalls(locker, ms));
    });
    await Promise.all(finishing);
  }
}

/** Runs the leaders, job catch-ups and waiting events. It starts after all other modules and stops before them. */
@Module({
  imports: [DiscoveryModule, ApplicationLocksModule],
  providers: [BackgroundTasksShutdown, ApplicationLeaders, ApplicationJobs, ApplicationMessages, ApplicationCheck],
})
export class BackgroundTasksModule {}
