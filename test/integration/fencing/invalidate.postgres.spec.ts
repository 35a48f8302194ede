import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { createCache } from 'cache-manager';
import * as typeorm from 'typeorm';
import { afterCommit, detached } from 'nestjs-locked';
import { lockChannels } from 'nestjs-locked/core';
import { BackgroundWork } from '../../../lib/core/backend/background-work.js';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';
import { DECLINED, deposit, useApplication } from './outer-transactions/application.fixture.js';
import { listTables, openTypeOrm } from './outer-transactions/clients.fixture.js';

describe('invalidate() inside a fenced transaction', () => {
  const bank = useBank('postgres', listTables('postgres'));
  const app = useApplication(() => openTypeOrm(typeorm, 'postgres', bank.url), true);
  let cache: ReturnType<typeof createCache>;

  const read = (id = 1) => app.locks.refresh(cache, `balance:${id}`, { fresh: '1h' }, () => app.client.pool.read(id));
  const invalidate = (id = 1) => app.locks.invalidate(cache, `balance:${id}`);

  /** Changes a row and invalidates its value, which another request then loads again before COMMIT. */
  async function depositDuringReload(id = 1): Promise<void> {
    await deposit(app.client.pool, id);
    await invalidate(id);
    expect(await detached(() => read(id))).toBe(100);
  }

  beforeEach(() => {
    cache = createCache();
  });

  it.each<[string, (work: () => Promise<void>) => Promise<unknown>]>([
    ['a method', (work) => app.fencedTeller.fenced(work)],
    ['a joined method', (work) => app.fencedTeller.fenced(() => app.fencedTeller.fenced(work))],
    ['a nested transaction', (work) => app.fencedTeller.fenced(() => app.client.transaction(work))],
    ['fencedTransaction()', (work) => app.locks.using('account', (lease) => app.client.fenced(lease, work))],
  ])('of %s discards the old values that were reloaded before COMMIT', async (_, transact) => {
    await transact(async () => {
      await depositDuringReload(1);
      await depositDuringReload(2);
    });
    expect([await read(1), await read(2)]).toEqual([101, 101]);
  });

  it('acts again before the callbacks of afterCommit()', async () => {
    let seen: unknown;
    await app.fencedTeller.fenced(async () => {
      afterCommit(async () => (seen = await read()));
      await depositDuringReload();
    });
    expect(seen).toBe(101);
  });

  it('repeats each key once, and only after a commit', async () => {
    const del = jest.spyOn(cache, 'del');
    await app.fencedTeller.fenced(() => invalidate().then(() => invalidate()));
    expect(del).toHaveBeenCalledTimes(3);

    del.mockClear();
    const declined = app.fencedTeller.fenced(() => invalidate().then(() => Promise.reject(DECLINED)));
    await expect(declined).rejects.toBe(DECLINED);
    expect(del).toHaveBeenCalledTimes(1);

    del.mockClear();
    await app.fencedTeller.fenced(async () => afterCommit(() => invalidate()));
    expect(del).toHaveBeenCalledTimes(1);
  });

  describe('with many keys', () => {
    const KEY_COUNT = 2_500;

    /** Returns the number of deletions after COMMIT, and the most that were in flight together. */
    async function invalidateMany(deleteAgain: () => Promise<boolean>) {
      const counts = { total: 0, inFlight: 0, peak: 0 };
      const countAndDelete = async (): Promise<boolean> => {
        counts.total++;
        counts.peak = Math.max(counts.peak, ++counts.inFlight);
        await setImmediate();
        counts.inFlight--;
        return await deleteAgain();
      };

      await app.fencedTeller.fenced(async () => {
        for (let id = 0; id < KEY_COUNT; id++) await invalidate(id);
        jest.spyOn(cache, 'del').mockImplementation(countAndDelete);
      });
      return { total: counts.total, peak: counts.peak };
    }

    it('repeats them in groups', async () => {
      expect(await invalidateMany(() => Promise.resolve(true))).toEqual({ total: KEY_COUNT, peak: 1_000 });
    });

    it('sends the rest together once the shutdown is running out of time', async () => {
      const isClosing = jest.spyOn(BackgroundWork.prototype, 'isClosing');

      // Imitates the end of `shutdown.drain` during the first group.
      const endDrain = (): Promise<boolean> => {
        isClosing.mockReturnValue(true);
        return Promise.resolve(true);
      };

      const counts = await invalidateMany(endDrain).finally(() => isClosing.mockRestore());
      expect(counts).toEqual({ total: KEY_COUNT, peak: KEY_COUNT - 1_000 });
    });

    it('sends the rest together once the cache has failed, so that its timeouts do not add up', async () => {
      const fail = () => Promise.reject(new Error('The cache is down.'));
      expect(await invalidateMany(fail)).toEqual({ total: KEY_COUNT, peak: KEY_COUNT - 1_000 });
    });
  });

  it('reports a failure of the cache after COMMIT, and still completes the call and its other keys', async () => {
    const errors: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.trouble, ({ error }) => errors.push(error));
    const callback = jest.fn();

    const result = await app.fencedTeller
      .fenced(async () => {
        afterCommit(callback);
        await depositDuringReload(1);
        await depositDuringReload(2);
        jest.spyOn(cache, 'del').mockRejectedValueOnce(new Error('The cache is down.'));
        return 'stored';
      })
      .finally(unsubscribe);

    expect([result, await bank.balances(), await read(2)]).toEqual(['stored', [101, 101, 100], 101]);
    expect(errors).toMatchObject([{ code: 'LOCK_BACKEND', key: 'balance:1' }]);
    expect(callback).toHaveBeenCalledTimes(1);
  });
});
