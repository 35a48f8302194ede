import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { type ClientSession, Mongoose, Schema } from 'mongoose';
import { detached } from 'nestjs-locked';
import { currentTransaction, mongooseTransactions } from 'nestjs-locked/fencing';
import { MongodbReplicaSet } from '../../support/servers/mongodb-replica-set.js';
import { declareAckRules } from './ack.rules.js';
import { ackedAfter, REJECTED, type Run, useConsumers } from './consumer.fixture.js';
import { declareNackRules } from './nack.rules.js';

jest.setTimeout(120_000);

const start = useConsumers();
let server: MongodbReplicaSet;

beforeAll(async () => {
  server = await MongodbReplicaSet.start({ members: 1 });
}, 300_000);
afterAll(() => server.stop());

/** The driver runs the method again after this error. */
const TRANSIENT = { errorCode: 112, errorLabels: ['TransientTransactionError'] };

async function open() {
  const mongoose = new Mongoose({ transactionAsyncLocalStorage: true });
  const connection = await mongoose.createConnection(server.url, { dbName: 'events' }).asPromise();
  const Event = connection.model('Event', new Schema({ _id: String }));
  await Event.init();

  const other = await mongoose.createConnection(server.url, { dbName: 'events' }).asPromise();
  const getSession = (): ClientSession => currentTransaction(connection);
  const admin = other.getClient().db('admin');
  const failNext = (command: string, failure: object) =>
    admin.command({
      configureFailPoint: 'failCommand',
      mode: { times: 1 },
      data: { failCommands: [command], ...failure },
    });

  return {
    options: { transactions: mongooseTransactions(connection) },
    failNext,
    getSession,
    insert: (_id: string) => Event.create({ _id }),
    /** Fails with a write conflict, which aborts the current transaction. */
    async conflict() {
      const _id = randomUUID();
      await other.collection<{ _id: string }>('events').insertOne({ _id }, { session: null as never });
      await Event.create({ _id });
    },
    async failCommit() {
      // The server leaves the transaction open after a fail point, and the next holder would wait for it.
      const { id } = getSession();
      await admin.command({ killSessions: [id] });
      await failNext('commitTransaction', { errorCode: 8, errorLabels: [] });
    },
    hideCommit: () => failNext('commitTransaction', { writeConcernError: { code: 50, errmsg: 'Timed out.' } }),
    has: async (_id: string) => (await other.collection<{ _id: string }>('events').countDocuments({ _id })) > 0,
    close: () => Promise.all([connection.close(), other.close()]),
  };
}

describe('an ack in a transaction of Mongoose', () => {
  // A server has only one such fail point, so the tests run one at a time.
  declareAckRules(start, open, it);

  it('follows a write conflict, after which the driver runs the handler again', async () => {
    const store = await open();
    await using consumer = await start(store, async ({ id, count, ack }) => {
      if (count === 1) await store.failNext('insert', TRANSIENT);
      await store.insert(id);
      ack();
    });
    const id = await consumer.send();
    expect(await consumer.finish()).toEqual(ackedAfter(2));
    expect(await store.has(id)).toBe(true);
  });

  it('is sent once if the driver retries the transaction after its commit', async () => {
    const store = await open();
    await using consumer = await start(store, async ({ id, count, ack }) => {
      await store.insert(id);
      if (count === 1) await store.failNext('commitTransaction', TRANSIENT);
      ack();
    });
    const id = await consumer.send();
    expect(await consumer.finish()).toEqual(ackedAfter(2));
    expect(await store.has(id)).toBe(true);
  });

  it('requeues the event if its session ends, as it does when the client closes', async () => {
    const store = await open();
    await using consumer = await start(store, async ({ id, count, ack }) => {
      await store.insert(id);
      if (count === 1) await store.getSession().endSession();
      ack();
    });
    const id = await consumer.send();
    expect(await consumer.finish()).toEqual(ackedAfter(2));
    expect(await store.has(id)).toBe(true);
  });

  it('follows the last attempt, although an earlier one has acked and thrown', async () => {
    const store = await open();
    await using consumer = await start(store, async ({ id, count, ack }) => {
      if (count === 1) await store.failNext('insert', TRANSIENT);

      try {
        await store.insert(id);
        if (count === 2) await store.failCommit();
      } finally {
        ack();
      }
    });
    const id = await consumer.send();
    expect(await consumer.finish()).toEqual(ackedAfter(3));
    expect(await store.has(id)).toBe(true);
  });

  it('requeues the event if its commit fails, and the next attempt throws before its ack', async () => {
    const store = await open();
    await using consumer = await start(store, async ({ id, count, ack }) => {
      if (count === 2) throw new Error('A service is down.');
      await store.insert(id);
      if (count === 1) await store.failNext('commitTransaction', TRANSIENT);
      ack();
    });
    const id = await consumer.send();
    expect(await consumer.finish()).toEqual(ackedAfter(3));
    expect(await store.has(id)).toBe(true);
  });
});

describe('a nack in a transaction of Mongoose', () => {
  declareNackRules(start, open, it);

  it.each(['returns', 'rethrows'])(
    'is not followed by a repeat if the handler %s after a write conflict',
    async (ending) => {
      const store = await open();
      const deliveries: boolean[] = [];
      await using consumer = await start(store, async ({ id, count, channel, message, ack }) => {
        deliveries.push(message.fields.redelivered);

        try {
          await store.insert(id);
          if (count === 1) await store.conflict();
          ack();
        } catch (error) {
          channel.nack(message);
          if (ending === 'rethrows') throw error;
        }
      });
      const id = await consumer.send();
      await consumer.waitForRuns(2);

      expect(deliveries).toEqual([false, true]);
      expect(await consumer.finish()).toEqual(ackedAfter(2));
      expect(consumer.outcomes[0]).toEqual(ending === 'returns' ? undefined : expect.objectContaining({ code: 112 }));
      expect(await store.has(id)).toBe(true);
    },
  );

  const reject = ({ channel, message }: Run): void => channel.reject(message, false);
  const rejectElsewhere = (run: Run): void => detached(() => reject(run));
  const FAILURE = expect.objectContaining({ message: expect.stringContaining('has been returned to RabbitMQ') });

  it.each([
    ['an event that other code has rejected', 'transaction', rejectElsewhere, undefined],
    ['a request that its handler has rejected', 'request', reject, undefined],
    ['a request that other code has rejected, and fails its call', 'request', rejectElsewhere, FAILURE],
    ['a service that has rejected the event, and fails its call', 'plain', reject, FAILURE],
  ] as const)('does not repeat the transaction of %s', async (_name, pattern, settle, outcome) => {
    const store = await open();
    let attempts = 0;
    await using consumer = await start(store, (run) =>
      run.service.transact(run.id, async () => {
        await store.insert(run.id);
        if (++attempts === 1) await store.conflict().catch(() => settle(run));
      }),
    );
    const id = await consumer.send(pattern);
    await consumer.waitForDeadLetter();
    await consumer.waitForOutcomes(1);

    expect(consumer.outcomes).toEqual([outcome]);
    expect(await consumer.finish()).toEqual(REJECTED);
    expect(await store.has(id)).toBe(false);
  });

  it('repeats a service that the handler calls after its nack', async () => {
    const store = await open();
    let attempts = 0;
    await using consumer = await start(store, (run) => {
      reject(run);
      return run.service.transact(run.id, () => (++attempts === 1 ? store.conflict() : store.insert(run.id)));
    });
    const id = await consumer.send('plain');
    await consumer.waitForOutcomes(1);
    expect([attempts, await store.has(id)]).toEqual([2, true]);
  });
});
