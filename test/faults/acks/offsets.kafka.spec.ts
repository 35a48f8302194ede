import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type MicroserviceOptions, Transport } from '@nestjs/microservices';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { LockModule, memory } from 'nestjs-locked';
import { importCode } from '../../package/docs/import-example.js';
import type { Broker } from '../../support/brokers/broker.js';
import { startKafka } from '../../support/brokers/kafka.js';
import { readCodeBlocks } from '../../support/manual.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { usePostgresStores } from './store.js';

jest.setTimeout(180_000);

const TOPIC = 'order.paid';
const GROUP = 'payments';

const open = usePostgresStores();
let broker: Broker;

beforeAll(async () => {
  broker = await startKafka();
}, 720_000);
afterAll(() => broker.stop());

it('the example of the Kafka page commits no offset after a failed COMMIT, and stores the message', async () => {
  const [code = ''] = await readCodeBlocks('docs/integrations/kafka.md', 'Commit offsets after the transaction');
  const { PaymentsController } = await importCode<{ PaymentsController: Type }>(code);
  await using stack = new AsyncDisposableStack();
  const store = stack.adopt(await open('TypeORM'), async (opened) => {
    await opened.close();
  });
  await store.failNextPayment();

  const client = { brokers: [broker.url], logLevel: logLevel.NOTHING, retry: { retries: 10 } };
  const kafka = new Kafka(client);
  const createPartitioner = Partitioners.DefaultPartitioner;
  const admin = stack.adopt(kafka.admin(), (opened) => opened.disconnect());
  const producer = stack.adopt(kafka.producer({ createPartitioner }), (opened) => opened.disconnect());
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1 }], waitForLeaders: false });
  await pollUntil('the topic exists', async () => (await admin.fetchTopicOffsets(TOPIC)).length === 1);

  const id = randomUUID();
  await producer.send({ topic: TOPIC, messages: [{ value: JSON.stringify({ id }) }] });

  @Module({
    imports: [LockModule.forRoot({ backend: memory() })],
    controllers: [PaymentsController],
    providers: store.providers ?? [],
  })
  class AppModule {}

  const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
    transport: Transport.KAFKA,
    options: {
      client,
      consumer: { groupId: GROUP, maxWaitTimeInMs: 200 },
      producer: { createPartitioner },
      postfixId: '',
      subscribe: { fromBeginning: true },
      run: { autoCommit: false },
    },
    logger: false,
    abortOnError: false,
  });
  stack.defer(() => app.close());
  await app.listen();

  // The payments are read as soon as the offset is committed.
  const isCommitted = async (): Promise<boolean> => {
    const [topic] = await admin.fetchOffsets({ groupId: GROUP, topics: [TOPIC] });
    return topic?.partitions[0]?.offset === '1';
  };
  await pollUntil('the offset is committed', isCommitted, 60_000);
  expect(await store.listPayments()).toEqual([id]);
});
