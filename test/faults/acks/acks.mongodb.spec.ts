import { jest } from '@jest/globals';
import { type ClientSession, Mongoose, Schema } from 'mongoose';
import { currentTransaction, mongooseTransactions } from 'nestjs-locked/fencing';
import { MongodbReplicaSet } from '../../support/servers/mongodb-replica-set.js';
import { declareAckRules } from './ack.rules.js';
import { ackedAfter, useConsumers } from './consumer.fixture.js';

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
