import { Injectable, Module, type OnApplicationShutdown, type OnModuleDestroy } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService, ModulesContainer } from '@nestjs/core';
import { getProbe } from '../../core/locker-probe.js';
import { withTimeout } from '../../core/util/watchdog.js';
import { ApplicationCheck } from './application.check.js';
import { ApplicationJobs } from './application-jobs.js';
import { ApplicationLeaders } from './application-leaders.js';
import { ApplicationLocks, ApplicationLocksModule } from './application-locks.module.js';
import { ApplicationMessages } from './application-messages.js';
import { closeBullWorkers } from './bullmq-workers.js';
import { keepCqrsSubscriptions } from './cqrs-subscriptions.js';
import { MicroserviceShutdown } from './microservice.shutdown.js';
import { NEAREST, setModuleDistance } from './module-order.js';

/** Ends the work under locks before other modules shut down, because that work may depend on those modules. */
@Injectable()
class BackgroundTasksShutdown implements OnModuleDestroy, OnApplicationShutdown {
  #unsubscribeCqrs: (() => Promise<void>) | undefined;

  constructor(
    private readonly locks: ApplicationLocks,
    private readonly messages: ApplicationMessages,
    private readonly discovery: DiscoveryService,
    modules: ModulesContainer,
  ) {
    setModuleDistance(modules, BackgroundTasksModule, NEAREST);
  }

  async onModuleDestroy(): Promise<void> {
    this.#unsubscribeCqrs = keepCqrsSubscriptions(this.discovery);
    for (const locker of await this.locks.lockers.all()) locker.stepDown();
  }

  /**
   * Runs after the transports have closed, so no further events arrive. It runs before the same hook of all other
   * modules, so events and running calls still have their database connections.
   */
  async onApplicationShutdown(): Promise<void> {
    await this.messages.drain();
    const jobs = closeBullWorkers(this.discovery);
    const { drainTimeouts } = this.locks;
    const finishing = [...drainTimeouts].map(async ([locker, ms]) => {
      const deadline = performance.now() + ms;
      await Promise.all([getProbe(locker).calls.finishRunning(ms), withTimeout(jobs, ms, { keepAlive: true })]);
      drainTimeouts.set(locker, Math.max(0, deadline - performance.now()));
    });
    await Promise.all(finishing);
    await this.#unsubscribeCqrs?.();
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
