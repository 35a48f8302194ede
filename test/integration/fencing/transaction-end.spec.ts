import { jest } from '@jest/globals';
import type { DataSource, EntityManager } from 'typeorm';
import { memory } from '../../../lib/backends/memory/index.js';
import { fencedTransaction, plainTransaction } from '../../../lib/backends/typeorm/index.js';
import { systemClock } from '../../../lib/core/util/clock.js';
import { Locker } from '../../../lib/core/index.js';
import { Gate } from '../nest/gate.js';
import { FencedStage, newLocker, sell, sold, someStock, STAGE_ENGINES } from './fenced.stage.js';

describe.each(STAGE_ENGINES)('the end of a transaction on %s', (engine) => {
  let stage: FencedStage;
  let dataSource: DataSource;
  /** A transaction of the one kind or the other, which has sold one already when `work` begins. */
  let ways: Readonly<
    Record<string, (id: number, work: (manager: EntityManager) => Promise<unknown>) => Promise<unknown>>
  >;

  beforeAll(async () => {
    stage = await FencedStage.start(engine);
    // One connection: whoever comes next has the same.
    dataSource = await stage.open(engine === 'sqlite' ? {} : { poolSize: 1 });
    const lease = await newLocker().acquire('stock');
    const after =
      (id: number, work: (manager: EntityManager) => Promise<unknown>) => async (manager: EntityManager) => {
        await sell(id)(manager);
        return await work(manager);
      };
    ways = {
      guarded: (id, work) => fencedTransaction(dataSource, lease, after(id, work)),
      plain: (id, work) => plainTransaction(dataSource, after(id, work)),
    };
  }, 120_000);
  afterAll(() => stage.stop());

  describe.each(['guarded', 'plain'])('%s', (way) => {
    const changeMind = () => Promise.reject(new Error('changed my mind'));

    it('after an error nothing is written any more, however much was still being done', async () => {
      const { id } = await someStock(dataSource);
      let others: Promise<unknown> = Promise.resolve();
      const work = ways[way]!(id, async (manager) => {
        const first = sell(id)(manager);
        others = (async () => {
          await first;
          for (let i = 0; i < 10; i++) await sell(id)(manager);
        })();
        await Promise.all([others, first.then(changeMind)]);
      });
      await expect(work).rejects.toThrow('changed my mind');
      await expect(others).rejects.toThrow('released');
      expect(await sold(dataSource, id)).toBe(0);
    });

    it('an error beside a nested transaction ends both', async () => {
      const { id } = await someStock(dataSource);
      const gate = new Gate();
      const work = ways[way]!(id, async (manager) => {
        const nested = manager.transaction(async (inner) => {
          await sell(id)(inner);
          await gate.pass();
        });
        await Promise.all([nested, gate.entered.then(changeMind)]);
      });
      await expect(work).rejects.toThrow('changed my mind');
      gate.open();
      await dataSource.transaction((manager) => manager.query('SELECT 1'));
      expect(await sold(dataSource, id)).toBe(0);
    });

    it('a nested transaction that nobody has waited for is told, and nothing is written', async () => {
      const { id } = await someStock(dataSource);
      const gate = new Gate();
      let nested: Promise<unknown> = Promise.resolve();
      const work = ways[way]!(id, async (manager) => {
        nested = manager.transaction(() => gate.pass()).catch(() => undefined);
        await gate.entered;
      });
      await expect(work).rejects.toThrow(/nested transaction.*await/);
      gate.open();
      await nested;
      expect(await sold(dataSource, id)).toBe(0);
    });

    it('a failed statement that the work has caught is no silent end of the transaction', async () => {
      const { id } = await someStock(dataSource);
      const work = ways[way]!(id, async (manager) => {
        await manager.query('SELECT nonsense').catch(() => undefined);
        return 'done';
      });
      // PostgreSQL does nothing more after an error, and answers COMMIT with a roll-back.
      if (engine === 'postgres') await expect(work).rejects.toThrow(/transaction is aborted/);
      else expect(await work).toBe('done');
      expect(await sold(dataSource, id)).toBe(engine === 'postgres' ? 0 : 1);
    });

    it('what the work has not awaited is written with the transaction, or not at all', async () => {
      const { id } = await someStock(dataSource);
      let written = 1;
      let others: Promise<unknown> = Promise.resolve();
      await ways[way]!(id, (manager) => {
        others = (async () => {
          for (; written < 6; written++) await sell(id)(manager);
        })();
        others.catch(() => undefined);
        return Promise.resolve();
      });
      await expect(others).rejects.toThrow('await');
      expect(await sold(dataSource, id)).toBe(written);
    });
  });

  if (engine === 'postgres') {
    it('an error that comes when the work has ended already is no silent end either', async () => {
      const { id } = await someStock(dataSource);
      const work = ways['guarded']!(id, (manager) => {
        manager.query('SELECT nonsense').catch(() => undefined);
        return Promise.resolve();
      });
      await expect(work).rejects.toThrow(/transaction is aborted/);
      expect(await sold(dataSource, id)).toBe(0);
    });

    it('after an error nothing is written without the guard, though TypeORM rolls back and the work goes on', async () => {
      const { id } = await someStock(dataSource);
      const work = ways['guarded']!(id, async (manager) => {
        await manager.query('SELECT nonsense').catch(() => undefined);
        for (let i = 0; i < 3; i++) await manager.transaction(sell(id)).catch(() => undefined);
        await sell(id)(manager).catch(() => undefined);
      });
      await expect(work).rejects.toThrow();
      expect(await sold(dataSource, id)).toBe(0);
    });
  }

  if (engine === 'mariadb') {
    it('a deadlock that the work has caught ends it: the server has rolled back the guard, too', async () => {
      const [ours, theirs, later] = [
        await someStock(dataSource),
        await someStock(dataSource),
        await someStock(dataSource),
      ];
      const other = await stage.open();
      const rival = other.createQueryRunner();
      await rival.startTransaction();
      // The server ends the one that has written less.
      for (let i = 0; i < 20; i++) await rival.query(`UPDATE stock SET sold = sold + 1 WHERE id = ${theirs.id}`);
      const work = ways['guarded']!(ours.id, async (manager) => {
        const blocked = rival.query(`UPDATE stock SET sold = 9 WHERE id = ${ours.id}`);
        await sell(theirs.id)(manager).catch(() => undefined);
        await blocked;
        await sell(later.id)(manager).catch(() => undefined);
      });
      await expect(work).rejects.toMatchObject({ errno: 1213 });
      await rival.commitTransaction();
      await rival.release();
      expect([await sold(dataSource, ours.id), await sold(dataSource, later.id)]).toEqual([9, 0]);
    });
  }

  if (engine === 'sqlite') {
    it('inside of a transaction of one’s own it is refused in the end, and does not wait for itself for ever', async () => {
      const { id } = await someStock(dataSource);
      const now = (): number => Number(process.hrtime.bigint()) / 1e6;
      const start = now();
      const locker = new Locker(memory({ singleProcess: true }), { clock: { ...systemClock, mono: now } });
      // For everybody else a minute lasts a second.
      jest.spyOn(systemClock, 'mono').mockImplementation(() => start + 60 * (now() - start));
      try {
        const outer = dataSource.transaction(async (manager) => {
          await sell(id)(manager);
          await locker.using('inner', (lease) => fencedTransaction(dataSource, lease, sell(id)));
        });
        await expect(outer).rejects.toMatchObject({ code: 'LOCK_BACKEND', message: expect.stringContaining('around') });
      } finally {
        jest.restoreAllMocks();
      }
      expect(await sold(dataSource, id)).toBe(0);
    });
  }
});
