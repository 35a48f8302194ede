import { Injectable, Module, type OnModuleDestroy } from '@nestjs/common';
import { DiscoveryModule, ModulesContainer } from '@nestjs/core';
import { ApplicationJobs } from './application-jobs.js';
import { ApplicationLeaders } from './application-leaders.js';
import { ApplicationLocks, ApplicationLocksModule } from './application-locks.module.js';
import { NEAREST, setModuleDistance } from './module-order.js';

/** Tells leaders and jobs to end before any module ends: their work may need what the other modules have. */
@Injectable()
class ApplicationWork implements OnModuleDestroy {
  constructor(
    private readonly locks: ApplicationLocks,
    modules: ModulesContainer,
  ) {
    setModuleDistance(modules, BackgroundTasksModule, NEAREST);
  }

  async onModuleDestroy(): Promise<void> {
    for (const locker of await this.locks.lockers.all()) locker.stepDown();
  }
}

/** What locks do without being called. It begins when all other modules have started. */
@Module({
  imports: [DiscoveryModule, ApplicationLocksModule],
  providers: [ApplicationWork, ApplicationLeaders, ApplicationJobs],
})
export class BackgroundTasksModule {}
