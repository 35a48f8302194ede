import { type Channel, type ChannelModel, connect, type Options } from 'amqplib';
import type { Broker } from '../../support/brokers/broker.js';
import { startRabbitMq } from '../../support/brokers/rabbitmq.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { type ConsumerConfig, type Order, TEST_TIMEOUT_MS, useFleet } from './fleet.js';

/** Gives each test of the file a Fleet, and a RabbitMQ queue with a dead-letter queue. */
export function useRabbitMq() {
  const test = useFleet();
  let broker: Broker;
  let connection: ChannelModel;
  let channel: Channel;
  const deadLetterQueue = (): string => `${test.name}-dead`;
  const queueOptions = () => ({ durable: false, deadLetterExchange: '', deadLetterRoutingKey: deadLetterQueue() });
  const count = async (queue: string): Promise<number> => (await channel.checkQueue(queue)).messageCount;

  beforeAll(async () => {
    broker = await startRabbitMq();
    connection = await connect(broker.url);
    channel = await connection.createChannel();
  }, 2 * TEST_TIMEOUT_MS);
  beforeEach(async () => {
    await channel.assertQueue(deadLetterQueue(), { durable: false });
    await channel.assertQueue(test.name, queueOptions());
  });
  afterAll(async () => {
    await connection.close();
    await broker.stop();
  });

  const transportOptions = () => ({ urls: [broker.url], queue: test.name, queueOptions: queueOptions() });
  const waitForNoConsumer = () =>
    pollUntil('no consumer is left', async () => (await channel.checkQueue(test.name)).consumerCount === 0);
  return {
    test,
    waitForNoConsumer,
    transportOptions,

    /** By default, a consumer with manual ack and a prefetch count of 10. */
    consumer(config: Partial<ConsumerConfig> = {}): ConsumerConfig {
      const options = { ...transportOptions(), noAck: false, prefetchCount: 10, ...config.options };
      return { transport: 'RMQ', pattern: 'paid', ...config, options };
    },

    /** Replaces the test's queue with a quorum queue, and returns the transport options for it. */
    async useQuorumQueue(deliveryLimit: number): Promise<object> {
      const quorum = { 'x-queue-type': 'quorum', 'x-delivery-limit': deliveryLimit };
      const options = { ...queueOptions(), durable: true, arguments: quorum };
      await channel.deleteQueue(test.name);
      await channel.assertQueue(test.name, options);
      return { queueOptions: options };
    },

    async send(messages: readonly Order[], properties?: Options.Publish): Promise<void> {
      for (const data of messages)
        channel.sendToQueue(test.name, Buffer.from(JSON.stringify({ pattern: 'paid', data })), properties);
      // The broker replies after it has read the messages.
      await count(test.name);
    },

    waitForDeadLetters: (expected: number) =>
      pollUntil(`${expected} dead letters`, async () => (await count(deadLetterQueue())) >= expected),

    /** Shuts the consumers down, which returns their unacked messages to the queue, and counts what is left. */
    async finish() {
      if (IS_NESTJS_10) await test.fleet.flushAcks();
      await test.fleet.stop('SIGTERM');
      await waitForNoConsumer();
      return { ...test.fleet.outcome(), queued: await count(test.name), deadLettered: await count(deadLetterQueue()) };
    },
  };
}
