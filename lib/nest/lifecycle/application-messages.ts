import { setImmediate } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { getBacklog } from '../messages/backlog.js';
import { trackKafkaServer } from '../messages/kafka.offsets.js';
import { getMessageLog } from '../messages/message.log.js';
import { trackRabbitServer } from '../messages/rabbitmq.js';
import { trackTcpServer } from '../messages/tcp.js';
import { ApplicationLocks } from './application-locks.module.js';
import { onRpcServer } from './rpc-servers.js';
import { checkServerInternals } from './server.check.js';

/** Starts tracking the application's Kafka, RabbitMQ and TCP messages, and finishes its waiting events at shutdown. */
@Injectable()
export class ApplicationMessages {
  constructor(
    private readonly locks: ApplicationLocks,
    modules: ModulesContainer,
  ) {
    onRpcServer(modules, (server) => {
      if (!checkServerInternals(server)) return;
      trackKafkaServer(server);
      trackRabbitServer(server);
      trackTcpServer(server);
    });
  }

  /** Gives the waiting events `shutdown.drain` to be handled, and drops the rest. */
  async drain(): Promise<void> {
    const { drainTimeouts } = this.locks;
    const dropped = await Promise.all([...drainTimeouts].map(([locker, ms]) => getBacklog(locker).drain(ms)));
    // A dropped event is counted when its error has passed through the interceptors.
    if (dropped.includes(true)) await setImmediate();
    for (const locker of drainTimeouts.keys()) getMessageLog(locker).flush();
  }
}
