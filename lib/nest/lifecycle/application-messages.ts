import { setImmediate } from 'node:timers/promises';
import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { getBacklog } from '../messages/backlog.js';
import { getMessageLog } from '../messages/message.log.js';
import { trackRabbitServers } from '../messages/rabbitmq.js';
import { ApplicationLocks } from './application-locks.module.js';

/** Starts tracking the application's RabbitMQ messages, and finishes its waiting events at shutdown. */
@Injectable()
export class ApplicationMessages implements OnApplicationShutdown {
  constructor(
    private readonly locks: ApplicationLocks,
    modules: ModulesContainer,
  ) {
    trackRabbitServers(modules);
  }

  /**
   * Runs after the transports have closed, so no further events arrive. It runs before the same hook of all other
   * modules, so the handlers still have their database connections.
   */
  async onApplicationShutdown(): Promise<void> {
    const { drainTimeouts } = this.locks;
    const dropped = await Promise.all([...drainTimeouts].map(([locker, ms]) => getBacklog(locker).drain(ms)));
    // A dropped event is counted when its error has passed through the interceptors.
    if (dropped.includes(true)) await setImmediate();
    for (const locker of drainTimeouts.keys()) getMessageLog(locker).flush();
  }
}
