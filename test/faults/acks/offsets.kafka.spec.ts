import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { Controller, Injectable, Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, type MicroserviceOptions, Payload, Transport } from '@nestjs/microservices';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { importCode } from '../../package/docs/import-example.js';
import type { Broker } from '../../support/brokers/broker.js';
import { startKafka } from '../../support/brokers/kafka.js';
import { readCodeBlocks } from '../../support/manual.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { usePostgresStores } from './store.js';

jest.setTimeout(180_000);

const ID = randomUUID();

const open = usePostgresStores();
let broker: Broker;

beforeAll(async () => {
  broker = await startKafka();
}, 720_000);
afterAll(() => broker.stop());

/** Consumes one message on a database whose first COMMIT fails. Returns the payments once its offset is committed. */
async function consumeOne(topic: string, controller: Type, providers: Type[], autoCommit: boolean) {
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
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false });
  await pollUntil('the topic exists', async () => (await admin.fetchTopicOffsets(topic)).length === 1);

  await producer.send({ topic, messages: [{ value: JSON.stringify({ id: ID }) }] });

  @Module({
    imports: [LockModule.forRoot({ backend: memory() })],
    controllers: [controller],
    providers: [...providers, ...(store.providers ?? [])],
  })
  class AppModule {}

  const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
    transport: Transport.KAFKA,
    options: {
      client,
      consumer: { groupId: topic, maxWaitTimeInMs: 200 },
      producer: { createPartitioner },
      postfixId: '',
      subscribe: { fromBeginning: true },
      run: { autoCommit },
    },
    logger: false,
    abortOnError: false,
  });
  stack.defer(() => app.close());
  await app.listen();

  // The payments are read as soon as the offset is committed.
  const isCommitted = async (): Promise<boolean> => {
    const [offsets] = await admin.fetchOffsets({ groupId: topic, topics: [topic] });
    return offsets?.partitions[0]?.offset === '1';
  };
  await pollUntil('the offset is committed', isCommitted, 60_000);
  return await store.listPayments();
}

it('the example of the Kafka page commits no offset after a failed COMMIT, and stores the message', async () => {
  const [code = ''] = await readCodeBlocks('docs/integrations/kafka.md', 'Commit offsets after the transaction');
  const { PaymentsController } = await importCode<{ PaymentsController: Type }>(code);
  expect(await consumeOne('order.paid', PaymentsController, [], false)).toEqual([ID]);
});

it("skips a message and stores nothing if the handler catches its service's error, as the Kafka page advises", async () => {
  const caught: unknown[] = [];

  @Injectable()
  class Payments {
    constructor(private readonly db: DataSource) {}

    @Locked('order:<id>', { transaction: true })
    async store(id: string): Promise<void> {
      await this.db.query('INSERT INTO payment (id) VALUES ($1)', [id]);
      throw new Error('The second step has failed.');
    }
  }

  @Controller()
  class Refunds {
    constructor(private readonly payments: Payments) {}

    @EventPattern('order.refunded')
    async onRefunded(@Payload('id') id: string): Promise<void> {
      await this.payments.store(id).catch((error: unknown) => caught.push(error));
    }
  }

  expect(await consumeOne('order.refunded', Refunds, [Payments], true)).toEqual([]);
  expect(caught).toEqual([new Error('The second step has failed.')]);
});
