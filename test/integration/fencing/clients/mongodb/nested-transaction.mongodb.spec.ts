import { jest } from '@jest/globals';
import type { ClientSession } from 'mongodb';
import { fencedTransaction } from '../../../../../lib/backends/mongodb/index.js';
import { detached } from '../../../../../lib/core/index.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { MongodbReplicaSet } from '../../../../support/servers/mongodb-replica-set.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useFencing } from './fencing.fixture.js';

describe('a MongoDB fencedTransaction inside another one', () => {
  const fixture = useFencing(() => MongodbReplicaSet.start({ members: 1 }));
  const warnings = captureWarnings();
  const sell = (session: ClientSession) =>
    fixture.stock.updateOne({ _id: 'lamp' }, { $inc: { remaining: -1 } }, { session });
  const acquire = (key: string) => fixture.createLocker().acquire(key);
  const acquireLenient = (key: string) =>
    fixture.createLocker({ strict: { allow: ['fencing-nested-mongodb-transaction'] } }).acquire(key);
  const REFUSED = { code: 'LOCK_USAGE', key: 'sku:lamp', message: expect.stringContaining('already open') };
  const connectMongoose = () => fixture.connectMongoose({ transactionAsyncLocalStorage: true });

  it.each([
    ['the driver', () => fixture.db],
    ['another client of the same server', connectMongoose],
  ])('is refused on the same key with %s, and the outer one rolls back', async (_, connect) => {
    const lease = await acquire('sku:lamp');
    const work = jest.fn(() => Promise.resolve());
    const transaction = fencedTransaction(fixture.db, lease, async (session) => {
      await sell(session);
      await fencedTransaction(connect(), lease, work);
    });
    await expect(transaction).rejects.toMatchObject(REFUSED);
    expect([work.mock.calls, await fixture.remaining(), warnings]).toEqual([[], 10, []]);
  });

  it('is refused on the same key with Mongoose', async () => {
    const [connection, lease] = [connectMongoose(), await acquire('sku:lamp')];
    const inner = () => fencedTransaction(connection, lease, () => Promise.resolve());
    await expect(fencedTransaction(connection, lease, inner)).rejects.toMatchObject(REFUSED);
  });

  it('is refused if any enclosing transaction has one of its keys', async () => {
    const [lease, chair] = [await acquireLenient('sku:lamp'), await acquire('sku:chair')];
    const set = await fixture.createLocker().acquire(['a', 'sku:lamp']);
    const transaction = fencedTransaction(fixture.db, lease, () =>
      fencedTransaction(fixture.db, chair, () => fencedTransaction(fixture.db, set, sell)),
    );
    await expect(transaction).rejects.toMatchObject(REFUSED);
  });

  it('is refused on another key, and the outer one fails even if it catches the error', async () => {
    const [lamp, chair] = [await acquire('sku:lamp'), await acquire('sku:chair')];
    const transaction = fencedTransaction(fixture.db, chair, () =>
      Promise.allSettled([fencedTransaction(fixture.db, lamp, sell)]),
    );
    await expect(transaction).rejects.toMatchObject(refusalOf('fencing-nested-mongodb-transaction'));
    expect(await fixture.remaining()).toBe(10);
  });

  it('runs without a warning in detached()', async () => {
    const [lamp, chair] = [await acquire('sku:lamp'), await acquire('sku:chair')];
    await fencedTransaction(fixture.db, chair, () => detached(() => fencedTransaction(fixture.db, lamp, sell)));
    expect([await fixture.remaining(), warnings]).toEqual([9, []]);
  });

  it('warns once if `strict` allows it, and commits although the outer one rolls back', async () => {
    const [lamp, chair] = [await acquire('sku:lamp'), await acquireLenient('sku:chair')];
    const transaction = fencedTransaction(fixture.db, chair, async () => {
      for (let i = 0; i < 2; i++) await fencedTransaction(fixture.db, lamp, sell);
      throw new Error('The order failed.');
    });
    await expect(transaction).rejects.toThrow('The order failed.');
    expect(warnings).toEqual([expect.stringMatching(/commits on its own.*nested-transaction\.mongodb\.spec\.ts/)]);
    expect(await fixture.remaining()).toBe(8);
  });

  it('can be allowed on the same key in another fence collection, where nothing blocks it', async () => {
    const lease = await acquireLenient('sku:lamp');
    await fencedTransaction(fixture.db, lease, async () => {
      await fencedTransaction(fixture.db, lease, { collection: 'other_fences' }, sell);
    });
    expect([await fixture.remaining(), warnings.length]).toEqual([9, 1]);
  });

  it('runs without a warning in a task that continues after the outer one has ended', async () => {
    const lease = await acquire('sku:lamp');
    let task: Promise<unknown> | undefined;
    const outer: Promise<void> = fencedTransaction(fixture.db, lease, async (session) => {
      await sell(session);
      task = outer.then(() => fencedTransaction(fixture.db, lease, sell));
    });
    await outer;
    await task;
    expect([await fixture.remaining(), warnings]).toEqual([8, []]);
  });
});
