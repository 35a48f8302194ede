import type { ModulesContainer } from '@nestjs/core';
import type { Observable } from 'rxjs';
import type { BrokerMessage } from './broker-message.js';
import { type AmqpChannel, type AmqpMessage, ChannelTracker } from './rabbitmq.channel.js';

/** The part of NestJS's ServerRMQ that is used here. */
interface RabbitServer {
  readonly noAck?: unknown;
  handleMessage(message: AmqpMessage | null, channel: AmqpChannel): unknown;
}

/** The part of NestJS's RmqContext that is used here. */
interface RabbitContext {
  getMessage(): AmqpMessage;
  getChannelRef(): AmqpChannel;
}

const trackers = new WeakMap<AmqpChannel, ChannelTracker>();

/**
 * Tracks the messages of the application's manual-ack RabbitMQ servers, including servers that are added later.
 *
 * An RmqContext does not say whether its message needs an ack, and a guard or an interceptor can ack it before this
 * package sees it. Tracking therefore starts in the server. NestJS lists its servers from 11.1.4 on. With an older
 * version, no channel is tracked and every message is treated as auto-acked.
 */
export function trackRabbitServers(modules: ModulesContainer): void {
  const registry = modules as { getRpcTargetRegistry?(): Observable<unknown> };
  registry.getRpcTargetRegistry?.().subscribe((server) => {
    if (isManualAckServer(server)) trackMessages(server);
  });
}

/** Returns the RabbitMQ message of an RPC context, or `undefined` for another transport. */
export function findRabbitMessage(rpcContext: object): BrokerMessage | undefined {
  if (!isRabbitContext(rpcContext)) return undefined;
  const message = rpcContext.getMessage();
  const tracker = trackers.get(rpcContext.getChannelRef());
  return {
    expectsReply: message.properties.replyTo !== undefined,
    get canRedeliver() {
      return tracker?.canRedeliver(message) ?? false;
    },
    redeliversOnError: false,
    retain(onReassigned) {
      const notify = (): void => onReassigned(new Error('The message was returned to RabbitMQ.'));
      return tracker?.onTakenBack(message, notify) ?? (() => undefined);
    },
    settle: (settlement) => tracker?.settle(message, settlement) ?? false,
  };
}

function trackMessages(server: RabbitServer): void {
  const handleMessage = server.handleMessage.bind(server);
  server.handleMessage = (message, channel) => {
    let tracker = trackers.get(channel);
    if (!tracker) trackers.set(channel, (tracker = new ChannelTracker(channel)));
    // amqplib passes null when the broker cancels the consumer.
    if (message) tracker.add(message);
    return handleMessage(message, channel);
  };
}

/** amqplib treats every falsy `noAck` as manual acknowledgement. */
function isManualAckServer(server: unknown): server is RabbitServer {
  const candidate = Object(server) as Partial<RabbitServer>;
  const isRabbit = 'noAck' in candidate && 'setupChannel' in candidate && typeof candidate.handleMessage === 'function';
  return isRabbit && !candidate.noAck;
}

function isRabbitContext(context: Partial<RabbitContext>): context is RabbitContext {
  return typeof context.getChannelRef === 'function' && typeof context.getMessage?.().properties === 'object';
}
