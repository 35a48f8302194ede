import { fencedTransaction, type Isolation } from '../../../../../lib/backends/typeorm/index.js';
import { LockBackendError, StaleTokenError } from '../../../../../lib/core/index.js';
import type { DataSource } from 'typeorm';
import {
  FencingFixture,
  readFences,
  createLocker,
  acquireOlderAndNewer,
  sell,
  readSold,
  createStock,
  FIXTURE_ENGINES,
} from '../../../../support/fencing/fencing.fixture.js';

const LEVELS: readonly (Isolation | undefined)[] = [undefined, 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'];

describe.each(FIXTURE_ENGINES)('fencedTransaction on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open();
  }, 120_000);

  afterAll(() => fixture.stop());

  describe.each(LEVELS)('at %s', (isolation) => {
    const options = { isolation };

    it('commits repeated transactions under the same lease', async () => {
      const { id, key } = await createStock(dataSource);
      const lease = await createLocker().acquire(key);
      for (let i = 0; i < 3; i++) {
        expect(
          await fencedTransaction(dataSource, lease, options, async (manager) => {
            await sell(id)(manager);
            return i;
          }),
        ).toBe(i);
      }
      expect(await readSold(dataSource, id)).toBe(3);
    });

    it('rejects a stale holder before the callback runs', async () => {
      const { id, key } = await createStock(dataSource);
      const { older, newer } = await acquireOlderAndNewer(key);
      await fencedTransaction(dataSource, newer, options, sell(id));
      let wasCalled = false;
      const work = fencedTransaction(dataSource, older, options, async () => void (wasCalled = true));
      await expect(work).rejects.toThrow(StaleTokenError);
      expect(wasCalled).toBe(false);
      expect(await readSold(dataSource, id)).toBe(1);
    });

    it('fences each key of a set with its own token', async () => {
      const { id, key } = await createStock(dataSource);
      const keys = ['z', 'ä', 'a'].map((suffix) => `${key}:${suffix}`);
      const set = await createLocker().acquire(keys);
      await fencedTransaction(dataSource, set, options, sell(id));
      expect(await readFences(dataSource, key)).toEqual(
        [...set.leases].map(({ storeKey, token }) => ({ storeKey, token })),
      );
    });
  });

  it("rethrows the callback's error even if the rollback fails", async () => {
    const { id, key } = await createStock(dataSource);
    const failing = await fixture.open();
    failing.subscribers.push({
      beforeTransactionRollback: () => {
        throw new Error('rollback failed');
      },
    });
    const lease = await createLocker().acquire(key);
    const error = new Error('out of stock');
    for (let i = 0; i < 3; i++) {
      const work = fencedTransaction(failing, lease, async (manager) => {
        await sell(id)(manager);
        throw error;
      });
      await expect(work).rejects.toBe(error);
    }
    expect(await readSold(dataSource, id)).toBe(0);
    await fencedTransaction(failing, lease, sell(id));
    expect(await readSold(dataSource, id)).toBe(1);
  });

  it("rethrows errors from the callback's queries unchanged", async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    const work = fencedTransaction(dataSource, lease, (manager) => manager.query('SELECT * FROM nowhere'));
    await expect(work).rejects.toMatchObject({ name: 'QueryFailedError' });
    await fencedTransaction(dataSource, lease, sell(id));
  });

  it('explains how to create a missing fence table', async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    const work = fencedTransaction(dataSource, lease, { table: 'none' }, sell(id));
    await expect(work).rejects.toThrow(LockBackendError);
    await expect(work).rejects.toThrow(/fence table.*CreateFences1767225600001/);
    await expect(fencedTransaction(dataSource, lease, { table: 'a;b' }, sell(id))).rejects.toMatchObject({
      option: 'table',
    });
    expect(await readSold(dataSource, id)).toBe(0);
  });

  it('returns every connection to the pool', async () => {
    const singleConnection = await fixture.open(engine === 'sqlite' ? {} : { poolSize: 1 });
    const { id, key } = await createStock(dataSource);
    const { older, newer } = await acquireOlderAndNewer(key);
    for (let i = 0; i < 5; i++) {
      await fencedTransaction(singleConnection, newer, sell(id));
      await expect(fencedTransaction(singleConnection, older, sell(id))).rejects.toThrow(StaleTokenError);
      await expect(fencedTransaction(singleConnection, newer, { table: 'none' }, sell(id))).rejects.toThrow(
        LockBackendError,
      );
      await expect(fencedTransaction(singleConnection, newer, () => Promise.reject(new Error('no')))).rejects.toThrow(
        'no',
      );
    }
    expect(await readSold(singleConnection, id)).toBe(5);
  });
});
