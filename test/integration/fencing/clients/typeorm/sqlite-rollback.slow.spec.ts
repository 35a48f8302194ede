// SQLite can roll a transaction back by itself, and then commits each further statement on its own.
import type { DataSource, EntityManager } from 'typeorm';
import { fencedTransaction, plainTransaction } from 'nestjs-locked/typeorm';
import { SQLITE_DRIVER_NAMES } from '../../../../support/clients/sqlite-engines.js';
import { createLocker, FencingFixture } from '../../../../support/fencing/fencing.fixture.js';

type Work = (manager: EntityManager) => Promise<unknown>;

const insert = (manager: EntityManager, id: number): Promise<unknown> =>
  manager.query('INSERT OR ROLLBACK INTO stock VALUES (?, 0, NULL)', [id]);

const PROGRAMS: Record<string, Work> = {
  'runs its statements in parallel': (manager) => Promise.all([1, 1, 2].map((id) => insert(manager, id))),
  async 'catches the error'(manager) {
    await insert(manager, 1);
    await Promise.allSettled([insert(manager, 1)]);
    await insert(manager, 2);
  },
};

describe.each(SQLITE_DRIVER_NAMES)('after SQLite has rolled back with %s', (sqliteEngine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  const transactions = {
    fenced: (work: Work) => createLocker().using('key', (lease) => fencedTransaction(dataSource, lease, work)),
    plain: (work: Work) => plainTransaction(dataSource, work),
  };

  beforeEach(async () => {
    fixture = await FencingFixture.start('sqlite', { sqliteEngine });
    dataSource = await fixture.open();
  });
  afterEach(() => fixture.stop());

  describe.each(Object.entries(transactions))('a %s transaction', (_, transact) => {
    it.each(Object.entries(PROGRAMS))('stores nothing if it %s, and the next one commits', async (_name, work) => {
      await expect(transact(work)).rejects.toThrow('UNIQUE constraint failed');
      await transact((manager) => insert(manager, 3));
      expect(await dataSource.query('SELECT id FROM stock')).toEqual([{ id: 3 }]);
    });
  });
});
