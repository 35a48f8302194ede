import { runInThisContext } from 'node:vm';
import { jest } from '@jest/globals';
import type { ClientSession } from 'mongodb';
import { Schema } from 'mongoose';
import { fencedTransaction, fencedUpdate, guard, resetFence } from '../../../../../lib/backends/mongodb/index.js';
import { type Lease, StaleTokenError } from '../../../../../lib/core/index.js';
import { parseFencingToken } from '../../../../../lib/fencing/index.js';
import { POINTER_TO_MOVE, readResetOfAllFences } from '../../../../support/fencing/reset-all-fences.js';
import { MongodbReplicaSet } from '../../../../support/servers/mongodb-replica-set.js';
import { pollUntil } from '../../../../support/timing/poll-until.js';
import { useFencing } from './fencing.fixture.js';

const LAMP = { _id: 'lamp' };
const SELL = { $inc: { remaining: -1 } };

describe('fencing in a MongoDB transaction', () => {
  const fixture = useFencing(() => MongodbReplicaSet.start({ members: 1 }));
  const sell = (session: ClientSession) => fixture.stock.updateOne(LAMP, SELL, { session });

  /** Starts a fenced transaction that passes the check and then stalls until `resume` is called. */
  async function stallAfterCheck(lease: Lease) {
    let resume!: () => void;
    let result!: Promise<unknown>;
    await new Promise<void>((onStalled) => {
      result = fencedTransaction(fixture.db, lease, async (session) => {
        await new Promise<void>((resolve) => {
          resume = resolve;
          onStalled();
        });
        await fixture.stock.updateOne(LAMP, { $set: { remaining: 100 } }, { session });
      });
    });
    return { resume: () => (resume(), result) };
  }

  async function countAborts(): Promise<number> {
    const { transactions } = await fixture.db.admin().command({ serverStatus: 1 });
    return (transactions as { totalAborted: number }).totalAborted;
  }

  describe('fencedTransaction with the driver', () => {
    it("makes a newer holder wait for an open transaction that repeats the fence's token", async () => {
      const { stale, newer } = await fixture.twoHolders();
      await fencedTransaction(fixture.db, stale, sell);
      const stalled = await stallAfterCheck(stale);
      const abortsBefore = await countAborts();
      const work = jest.fn(sell);
      const waiting = fencedTransaction(fixture.db, newer, work);
      await pollUntil(
        'the check is retried',
        async () => work.mock.calls.length > 0 || (await countAborts()) > abortsBefore + 2,
      );
      const callsWhileBlocked = work.mock.calls.length;
      await stalled.resume();
      await waiting;
      expect([callsWhileBlocked, work.mock.calls.length, await fixture.remaining()]).toEqual([0, 1, 99]);
    });

    it('gives up after one lease length if the other transaction stays open', async () => {
      const { stale, newer } = await fixture.twoHolders(1_500);
      await fencedTransaction(fixture.db, stale, sell);
      const stalled = await stallAfterCheck(stale);
      await expect(fencedTransaction(fixture.db, newer, sell)).rejects.toMatchObject({
        ...{ code: 'LOCK_BACKEND', outcome: 'not-applied', transient: true },
        message: expect.stringContaining('for 1500 ms'),
      });
      await stalled.resume();
    });

    it('commits only one of several concurrent transactions for a tick', async () => {
      const { newer } = await fixture.twoHolders();
      const run = (tick: number) => fencedTransaction(fixture.db, newer, { tick: new Date(tick) }, sell);
      const results = await Promise.allSettled([run(60_000), run(60_000), run(60_000)]);
      const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
      expect(errors).toEqual([expect.any(StaleTokenError), expect.any(StaleTokenError)]);
      await run(120_000);
      expect(await fixture.remaining()).toBe(8);
    });

    it('checks every key of a lease set, in the given collection', async () => {
      const set = await fixture.createLocker().acquire(['a', 'sku:lamp']);
      const options = { collection: 'fences' };
      await fencedTransaction(fixture.db, set, options, sell);
      await fixture.db.collection('fences').updateOne({ _id: 'sku:lamp' as never }, { $inc: { token: 1 } });
      await expect(fencedTransaction(fixture.db, set, options, sell)).rejects.toMatchObject({
        code: 'LOCK_STALE_TOKEN',
        key: 'sku:lamp',
      });
    });

    it('rejects a token of another kind of backend until the fence is reset', async () => {
      const { newer } = await fixture.twoHolders();
      await resetFence('sku:lamp', 'redis', fixture.db);
      await expect(fencedTransaction(fixture.db, newer, sell)).rejects.toThrow('call resetFence()');
      await resetFence('sku:lamp', newer.backend, fixture.db);
      await fencedTransaction(fixture.db, newer, sell);
      expect(await fixture.remaining()).toBe(9);
    });

    it('accepts another kind of backend for all keys after the statement to which the error points', async () => {
      const set = await fixture.createLocker().acquire(['a', 'sku:lamp']);
      for (const { storeKey } of set.leases) await resetFence(storeKey, 'redis', fixture.db);
      await expect(fencedTransaction(fixture.db, set, sell)).rejects.toThrow(POINTER_TO_MOVE);

      const [, statement = ''] = await readResetOfAllFences();
      const source = `(db) => ${statement.replace("'postgres'", `'${set.leases[0]?.backend}'`)}`;
      const runInShell = runInThisContext(source) as (db: object) => Promise<unknown>;
      await runInShell({ getCollection: (name: string) => fixture.db.collection(name) });

      await fencedTransaction(fixture.db, set, sell);
      expect(await fixture.remaining()).toBe(9);
    });
  });

  describe('fencedTransaction with Mongoose', () => {
    const schema = () => new Schema({ _id: String, remaining: Number, fence: Number });

    it('rejects a stale token, on a connection that is still opening', async () => {
      const { stale, newer } = await fixture.twoHolders();
      const connection = fixture.connectMongoose();
      const model = connection.model('Stock', schema(), 'stock');
      const run = (lease: Lease) =>
        fencedTransaction(connection, lease, async (session) => await model.updateOne(LAMP, SELL, { session }));
      await run(newer);
      await expect(run(stale)).rejects.toThrow(StaleTokenError);
      expect(await fixture.remaining()).toBe(9);
    });

    it('includes operations without a session if transactionAsyncLocalStorage is set', async () => {
      const { newer } = await fixture.twoHolders();
      const connection = fixture.connectMongoose({ transactionAsyncLocalStorage: true });
      const model = connection.model('Stock', schema(), 'stock');
      const transaction = fencedTransaction(connection, newer, async () => {
        await model.updateOne(LAMP, SELL);
        await fencedUpdate(model, newer, LAMP, SELL);
        throw new Error('The payment failed.');
      });
      await expect(transaction).rejects.toThrow('The payment failed.');
      expect(await fixture.remaining()).toBe(10);
    });
  });

  describe('guard', () => {
    it("rejects a stale token in the application's own transaction, with the driver and with Mongoose", async () => {
      const { stale, newer } = await fixture.twoHolders();
      const connection = fixture.connectMongoose();
      await connection.transaction((session) => guard(parseFencingToken(JSON.stringify(newer)), connection, session));
      const transaction = fixture.db.client.withSession((session) =>
        session.withTransaction(async () => {
          await guard(stale, fixture.db, session);
          await sell(session);
        }),
      );
      await expect(transaction).rejects.toThrow(StaleTokenError);
      expect(await fixture.remaining()).toBe(10);
    });

    it('refuses a session without a transaction, and a client in place of a database', async () => {
      const { newer } = await fixture.twoHolders();
      await fixture.db.client.withSession(async (session) => {
        await expect(guard(newer, fixture.db, session)).rejects.toThrow('an open transaction');
        await expect(guard(newer, fixture.db.client as never, session)).rejects.toThrow('Pass `client.db()`');
      });
    });
  });

  it('runs fencedUpdate in the given session', async () => {
    const { newer } = await fixture.twoHolders();
    await fixture.db.client.withSession(async (session) => {
      session.startTransaction();
      expect(await fencedUpdate(fixture.stock, newer, LAMP, SELL, { session })).toBe(1);
      await session.abortTransaction();
    });
    expect(await fixture.remaining()).toBe(10);
  });
});
