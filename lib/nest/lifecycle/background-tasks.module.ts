import { Injectable, Module, type OnModuleDestroy } from '@nestjs/common';
import { DiscoveryModule, ModulesContainer } from '@nestjs/core';
import { ApplicationJobs } from './application-jobs.js';
import { ApplicationLeaders } from './application-leaders.js';
import { ApplicationLocks, ApplicationLocksModule } from './application-locks.module.js';
import { ApplicationMessages } from './application-messages.js';
import { NEAREST, setModuleDistance } from './module-order.js';

/** Signals leaders and jobs to stop before any other module is destroyed, because they may depend on those modules. */
@Injectable()
class BackgroundTasksShutdown implements OnModuleDestroy {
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

/** Runs the leaders, job catch-ups and waiting events. It starts after all other modules and stops before them. */
@Module({
  imports: [DiscoveryModule, ApplicationLocksModule],
  providers: [BackgroundTasksShutdown, ApplicationLeaders, ApplicationJobs, ApplicationMessages],
})
export class BackgroundTasksModule {}
