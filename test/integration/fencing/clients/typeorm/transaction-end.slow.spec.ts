import { jest } from '@jest/globals';
import type { DataSource, EntityManager } from 'typeorm';
import { memory } from '../../../../../lib/backends/memory/index.js';
import { fencedTransaction, plainTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { Locker } from '../../../../../lib/core/index.js';
import { systemClock } from '../../../../../lib/core/time/clock.js';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import {
  FencingFixture,
  createLocker,
  sell,
  readSold,
  createStock,
  FIXTURE_ENGINES,
} from '../../../../support/fencing/fencing.fixture.js';
import { Gate } from '../../../../support/gate.js';

// Some callbacks fail on purpose while a write is running.
allowWarnings(/failed while one of its writes was still running/);

describe.each(FIXTURE_ENGINES)('the end of a transaction on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  /** Runs a fenced or plain transaction that sells one unit and then calls `work`. */
  let transactions: Readonly<
    Record<string, (id: number, work: (manager: EntityManager) => Promise<unknown>) => Promise<unknown>>
  >;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    // With a single connection, the next transaction reuses the previous one's connection.
    dataSource = await fixture.open(engine === 'sqlite' ? {} : { poolSize: 1 });
    const lease = await createLocker().acquire('stock');
    const sellThen =
      (id: number, work: (manager: EntityManager) => Promise<unknown>) => async (manager: EntityManager) => {
        await sell(id)(manager);
        return await work(manager);
      };
    transactions = {
      fenced: (id, work) => fencedTransaction(dataSource, lease, sellThen(id, work)),
      plain: (id, work) => plainTransaction(dataSource, sellThen(id, work)),
    };
  }, 120_000);
  afterAll(() => fixture.stop());

  describe.each(['fenced', 'plain'])('%s', (kind) => {
    const fail = () => Promise.reject(new Error('deliberate rollback'));

    it('writes nothing after an error, even if the callback is still sending queries', async () => {
      const { id } = await createStock(dataSource);
      let pendingWrites: Promise<unknown> = Promise.resolve();
      const work = transactions[kind]!(id, async (manager) => {
        const first = sell(id)(manager);
        pendingWrites = (async () => {
          await first;
          for (let i = 0; i < 10; i++) await sell(id)(manager);
        })();
        await Promise.all([pendingWrites, first.then(fail)]);
      });
      await expect(work).rejects.toThrow('deliberate rollback');
      await expect(pendingWrites).rejects.toThrow('released');
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it('rolls back both transactions if an error occurs while a nested one is open', async () => {
      const { id } = await createStock(dataSource);
      const gate = new Gate();
      const work = transactions[kind]!(id, async (manager) => {
        const nested = manager.transaction(async (inner) => {
          await sell(id)(inner);
          await gate.pass();
        });
        await Promise.all([nested, gate.entered.then(fail)]);
      });
      await expect(work).rejects.toThrow('deliberate rollback');
      gate.open();
      await dataSource.transaction((manager) => manager.query('SELECT 1'));
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it('throws and writes nothing if a nested transaction was not awaited', async () => {
      const { id } = await createStock(dataSource);
      const gate = new Gate();
      let nested: Promise<unknown> = Promise.resolve();
      const work = transactions[kind]!(id, async (manager) => {
        nested = manager.transaction(() => gate.pass()).catch(() => undefined);
        await gate.entered;
      });
      await expect(work).rejects.toThrow(/nested transaction.*await/i);
      gate.open();
      await nested;
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it('does not roll back silently after the callback catches a query error', async () => {
      const { id } = await createStock(dataSource);
      const work = transactions[kind]!(id, async (manager) => {
        await manager.query('SELECT nonsense').catch(() => undefined);
        return 'done';
      });
      // After an error, PostgreSQL rejects further statements and turns COMMIT into a rollback.
      if (engine === 'postgres') await expect(work).rejects.toThrow(/transaction is aborted/);
      else expect(await work).toBe('done');
      expect(await readSold(dataSource, id)).toBe(engine === 'postgres' ? 0 : 1);
    });

    it('either commits or rejects each query that the callback did not await', async () => {
      const { id } = await createStock(dataSource);
      let written = 1;
      let pendingWrites: Promise<unknown> = Promise.resolve();
      await transactions[kind]!(id, (manager) => {
        pendingWrites = (async () => {
          for (; written < 6; written++) await sell(id)(manager);
        })();
        pendingWrites.catch(() => undefined);
        return Promise.resolve();
      });
      await expect(pendingWrites).rejects.toThrow('await');
      expect(await readSold(dataSource, id)).toBe(written);
    });
  });

  if (engine === 'postgres') {
    it('does not roll back silently if a query fails after the callback has returned', async () => {
      const { id } = await createStock(dataSource);
      const work = transactions['fenced']!(id, (manager) => {
        manager.query('SELECT nonsense').catch(() => undefined);
        return Promise.resolve();
      });
      await expect(work).rejects.toThrow(/transaction is aborted/);
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it('allows no unfenced write if TypeORM rolls back after an error and the callback continues', async () => {
      const { id } = await createStock(dataSource);
      const work = transactions['fenced']!(id, async (manager) => {
        await manager.query('SELECT nonsense').catch(() => undefined);
        for (let i = 0; i < 3; i++) await manager.transaction(sell(id)).catch(() => undefined);
        await sell(id)(manager).catch(() => undefined);
      });
      await expect(work).rejects.toThrow();
      expect(await readSold(dataSource, id)).toBe(0);
    });
  }

  if (engine === 'mariadb') {
    it('fails even if the callback catches a deadlock, because the server has also rolled back the fencing check', async () => {
      const [ours, theirs, later] = [
        await createStock(dataSource),
        await createStock(dataSource),
        await createStock(dataSource),
      ];
      const other = await fixture.open();
      const contender = other.createQueryRunner();
      await contender.startTransaction();
      // The server aborts the transaction that has written less.
      for (let i = 0; i < 20; i++) await contender.query(`UPDATE stock SET sold = sold + 1 WHERE id = ${theirs.id}`);
      const work = transactions['fenced']!(ours.id, async (manager) => {
        const blocked = contender.query(`UPDATE stock SET sold = 9 WHERE id = ${ours.id}`);
        await sell(theirs.id)(manager).catch(() => undefined);
        await blocked;
        await sell(later.id)(manager).catch(() => undefined);
      });
      await expect(work).rejects.toMatchObject({ errno: 1213 });
      await contender.commitTransaction();
      await contender.release();
      expect([await readSold(dataSource, ours.id), await readSold(dataSource, later.id)]).toEqual([9, 0]);
    });
  }

  if (engine === 'sqlite') {
    it("times out instead of deadlocking inside the application's own transaction", async () => {
      const { id } = await createStock(dataSource);
      const now = (): number => Number(process.hrtime.bigint()) / 1e6;
      const start = now();
      const locker = new Locker(memory({ singleProcess: true }), { clock: { ...systemClock, mono: now } });
      // Speed up the system clock 60 times. The locker keeps the real clock.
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
      expect(await readSold(dataSource, id)).toBe(0);
    });
  }
});
