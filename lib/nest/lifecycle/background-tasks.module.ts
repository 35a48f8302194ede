import { Injectable, Module, type OnApplicationShutdown, type OnModuleDestroy } from '@nestjs/common';
import { DiscoveryModule, ModulesContainer } from '@nestjs/core';
import { ApplicationCheck } from './application.check.js';
import { ApplicationJobs } from './application-jobs.js';
import { ApplicationLeaders } from './application-leaders.js';
import { ApplicationLocks, ApplicationLocksModule } from './application-locks.module.js';
import { ApplicationMessages } from './application-messages.js';
import { MicroserviceShutdown } from './microservice.shutdown.js';
import { NEAREST, setModuleDistance } from './module-order.js';

/** Ends the work under locks before other modules shut down, because that work may depend on those modules. */
@Injectable()
class BackgroundTasksShutdown implements OnModuleDestroy, OnApplicationShutdown {
  constructor(
    private readonly locks: ApplicationLocks,
    modules: ModulesContainer,
  ) {
    setModuleDistance(modules, BackgroundTasksModule, NEAREST);
  }

  async onModuleDestroy(): Promise<void> {
    this.locks.shutdown.stopJobsAndLeaders(await this.locks.lockers.all());
  }

  async onApplicationShutdown(): Promise<void> {
    await this.locks.shutdown.finishEvents();
    await this.locks.shutdown.finishRunningCalls();
  }
}

/** Runs the leaders, job catch-ups and waiting events. It starts after all other modules and stops before them. */
@Module({
  imports: [DiscoveryModule, ApplicationLocksModule],
  providers: [
    BackgroundTasksShutdown,
    ApplicationLeaders,
    ApplicationJobs,
    ApplicationMessages,
    MicroserviceShutdown,
    ApplicationCheck,
  ],
})
export class BackgroundTasksModule {}
