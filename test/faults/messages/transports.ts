import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { type ClientOptions, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { connect } from 'amqplib';
import { Queue } from 'bullmq';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { lastValueFrom } from 'rxjs';
import { type Broker, startMosquitto, startNats } from '../../support/brokers/broker.js';
import { startKafka } from '../../support/brokers/kafka.js';
import { startRabbitMq } from '../../support/brokers/rabbitmq.js';
import { freePorts } from '../../support/free-ports.js';
import { startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { ConsumerConfig, Fleet, Order } from './fleet.js';

/** The prefetch count or concurrency of the transports that have one. */
export const WINDOW = 10;

/** The sending side of one queue, topic or subject. */
export interface Sender {
  readonly consumer: ConsumerConfig;
  /** Resolves when the consumer has received as many of the messages as it can while none of them gets its lock. */
  send(messages: readonly Order[]): Promise<void>;
  /** Resolves when an outage has lasted for longer than the transport retries a message. */
  outlastRetries(): Promise<unknown>;
  /** Counts the messages that the broker still has, and those that it has marked as failed. The consumer must be gone. */
  count(): Promise<{ queued: number; failed: number }>;
  close(): Promise<unknown>;
}

export interface TransportCase {
  /** Ten times the transport's concurrency limit or prefetch count, or 10,000 if it has none. */
  readonly burst: number;
  /** What becomes of the messages that are left at shutdown. */
  readonly leftovers: 'queued' | 'reported';
  readonly failsInOutage?: boolean;
  startBroker(): Promise<Broker>;
  open(url: string, name: string, fleet: Fleet): Promise<Sender>;
}

function withoutRedelivery(
  transport: 'TCP' | 'REDIS' | 'NATS' | 'MQTT',
  startBroker: () => Promise<Broker>,
  toOptions: (url: URL) => object,
): TransportCase {
  return {
    burst: 10_000,
    leftovers: 'reported',
    startBroker,
    open(url, pattern, fleet) {
      const options = toOptions(new URL(url));
      const client = ClientProxyFactory.create({ transport: Transport[transport], options } as ClientOptions);
      return Promise.resolve({
        consumer: { transport, options, pattern },
        async send(messages) {
          for (const [index, message] of messages.entries()) {
            await lastValueFrom(client.emit(pattern, message), { defaultValue: undefined });
            // This process also runs the proxy and renews the test's leases.
            await setImmediate();
            // A broker drops messages if the consumer falls too far behind in reading them.
            await fleet.waitFor('received', index - 500);
          }
          await fleet.waitFor('received', messages.length);
        },
        // The transport never retries. This outlasts the retries of one call, which `operationTimeout` limits.
        outlastRetries: () => sleep(5_000),
        count: () => Promise.resolve({ queued: 0, failed: 0 }),
        close: () => Promise.resolve(client.close()),
      });
    },
  };
}

/** The queue has no dead-letter exchange, so a message that exceeds a delivery limit is lost. */
function rabbitMq(source: 'debian' | 'conda-forge', queueArguments: object, outageMs: number): TransportCase {
  return {
    burst: 10 * WINDOW,
    leftovers: 'queued',
    startBroker: () => startRabbitMq(source),
    async open(url, queue, fleet) {
      const connection = await connect(url);
      const channel = await connection.createConfirmChannel();
      const queueOptions = { durable: true, arguments: queueArguments };
      await channel.assertQueue(queue, queueOptions);
      const options = { urls: [url], queue, queueOptions, noAck: false, prefetchCount: WINDOW };
      return {
        consumer: { transport: 'RMQ', pattern: 'paid', options },
        async send(messages) {
          for (const data of messages)
            channel.sendToQueue(queue, Buffer.from(JSON.stringify({ pattern: 'paid', data })));
          await channel.waitForConfirms();
          await fleet.waitFor('received', WINDOW);
        },
        outlastRetries: () => sleep(outageMs),
        async count() {
          await pollUntil('no consumer is left', async () => (await channel.checkQueue(queue)).consumerCount === 0);
          return { queued: (await channel.checkQueue(queue)).messageCount, failed: 0 };
        },
        close: () => connection.close(),
      };
    },
  };
}

const kafka: TransportCase = {
  burst: 10_000,
  leftovers: 'queued',
  startBroker: startKafka,
  async open(url, topic, fleet) {
    const client = new Kafka({ brokers: [url], logLevel: logLevel.NOTHING, retry: { retries: 10 } });
    const [admin, producer] = [client.admin(), client.producer({ createPartitioner: Partitioners.DefaultPartitioner })];
    await Promise.all([admin.connect(), producer.connect()]);
    await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false });
    await pollUntil('the topic exists', async () => (await admin.fetchTopicOffsets(topic)).length === 1);
    const consumer = { groupId: topic, maxWaitTimeInMs: 200 };
    const options = { client: { brokers: [url] }, consumer, postfixId: '', subscribe: { fromBeginning: true } };
    return {
      consumer: { transport: 'KAFKA', pattern: topic, options },
      async send(messages) {
        await producer.send({ topic, messages: messages.map((message) => ({ value: JSON.stringify(message) })) });
        await fleet.waitFor('received', 1);
      },
      outlastRetries: () =>
        fleet.waitUntil('a restart', () => fleet.get('log').some(({ text }) => text.includes('Restarting'))),
      async count() {
        const [end] = await admin.fetchTopicOffsets(topic);
        const [committed] = await admin.fetchOffsets({ groupId: topic, topics: [topic] });
        return { queued: Number(end!.offset) - Math.max(0, Number(committed!.partitions[0]!.offset)), failed: 0 };
      },
      close: () => Promise.all([admin.disconnect(), producer.disconnect()]),
    };
  },
};

const bullMq: TransportCase = {
  burst: 10 * WINDOW,
  leftovers: 'queued',
  failsInOutage: true,
  startBroker: () => startServer('redis'),
  open(url, name, fleet) {
    const queue = new Queue(name, { connection: { url } });
    const countQueued = () => queue.getJobCountByTypes('waiting', 'delayed', 'active');
    return Promise.resolve({
      consumer: { transport: 'BULLMQ', pattern: name, options: { connection: { url }, concurrency: WINDOW } },
      async send(messages) {
        await queue.addBulk(messages.map((data) => ({ name: 'pay', data, opts: { attempts: 2 } })));
        await fleet.waitFor('received', messages.length);
      },
      outlastRetries: () => pollUntil('all attempts are used', async () => (await countQueued()) === 0, 120_000),
      count: async () => ({ queued: await countQueued(), failed: await queue.getFailedCount() }),
      close: () => queue.close(),
    });
  },
};

async function reservePort(): Promise<Broker> {
  return { url: `tcp://127.0.0.1:${(await freePorts(1))[0]}`, stop: () => Promise.resolve() };
}

const toAddress = ({ hostname, port }: URL) => ({ host: hostname, port: Number(port) });
const toLogin = (url: URL) => ({ ...toAddress(url), username: url.username, password: url.password });
const QUORUM = { 'x-queue-type': 'quorum' };

export const TRANSPORTS = {
  TCP: withoutRedelivery('TCP', reservePort, toAddress),
  Redis: withoutRedelivery('REDIS', () => startServer('redis'), toLogin),
  NATS: withoutRedelivery('NATS', startNats, ({ href }) => ({ servers: [href] })),
  MQTT: withoutRedelivery('MQTT', startMosquitto, ({ href }) => ({ url: href })),
  'RabbitMQ classic': rabbitMq('debian', {}, 5_000),
  'RabbitMQ quorum, limit 1': rabbitMq('debian', { ...QUORUM, 'x-delivery-limit': 1 }, 10_000),
  'RabbitMQ quorum, limit 5': rabbitMq('debian', { ...QUORUM, 'x-delivery-limit': 5 }, 40_000),
  'RabbitMQ 4 quorum, default limit': rabbitMq('conda-forge', QUORUM, 100_000),
  Kafka: kafka,
  BullMQ: bullMq,
} satisfies Record<string, TransportCase>;
