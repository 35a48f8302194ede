// The reads that MikroORM sends by itself, in an inner transaction that has locked a row after its caller has read.
import type { EntityManager, MikroORM } from '@mikro-orm/postgresql';
import { fencedTransaction, mikroOrmTransactions } from 'nestjs-locked/fencing';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { MYSQL_ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { type Driver, importDriver, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { LOCK, OLD_SNAPSHOT } from './describe-row-locks.js';

type Row = { id: number; stock?: number; version?: number; doubled?: number; bins?: { loadItems(): Promise<unknown> } };
type Work = (em: EntityManager) => Promise<unknown>;

const TABLES = {
  items: 'CREATE TABLE items (id int PRIMARY KEY, stock int NOT NULL, version int NOT NULL DEFAULT 1)',
  bins: 'CREATE TABLE bins (id int PRIMARY KEY, stock int NOT NULL DEFAULT 7, doubled int AS (stock * 2))',
  item_bins: 'CREATE TABLE item_bins (items_id int, bins_id int, PRIMARY KEY (items_id, bins_id))',
};

function defineEntities({ EntitySchema }: Driver) {
  const id = { type: 'integer', primary: true, autoincrement: false };
  const Bin = new EntitySchema<Row>({
    name: 'Bin',
    tableName: 'bins',
    properties: {
      id,
      stock: { type: 'integer', defaultRaw: '7' },
      doubled: { type: 'integer', nullable: true, generated: '(stock * 2)' },
    } as never,
  });
  const Item = new EntitySchema<Row>({
    name: 'Item',
    tableName: 'items',
    properties: {
      id,
      stock: { type: 'integer' },
      version: { type: 'integer', version: true },
      bins: {
        kind: 'm:n',
        entity: () => Bin,
        pivotTable: 'item_bins',
        joinColumn: 'items_id',
        inverseJoinColumn: 'bins_id',
      },
    } as never,
  });
  return { Item, Bin };
}

describe.each(MYSQL_ENGINES)('on %s', (engine) => {
  const bank = useBank(engine, TABLES);
  const locker = createLocker();

  describe.each(MAJOR_VERSIONS)('the own reads of MikroORM %s after a row lock', (version) => {
    let driver: Driver;
    let orm: MikroORM;
    let Item: ReturnType<typeof defineEntities>['Item'];
    let Bin: typeof Item;

    beforeAll(async () => {
      driver = await importDriver(version, 'mysql');
      ({ Item, Bin } = defineEntities(driver));
      orm = await driver.MikroORM.init({ clientUrl: bank.url, entities: [Item, Bin], pool: { min: 0 } });
    });
    beforeEach(async () => {
      await bank.query('INSERT INTO items VALUES (1, 10, 1), (2, 10, 1)');
      await bank.query('INSERT INTO bins (id, stock) VALUES (1, 10)');
    });
    afterAll(() => orm.close());

    /** Another instance changes every row and adds a bin, between the caller's read and the row lock. */
    function afterLock(
      work: Work,
      read: Work = (em) => em.count(Item),
      client = mikroOrmTransactions(orm.em),
    ): Promise<unknown> {
      const call = async (em: EntityManager) => {
        await read(em);
        await bank.query('UPDATE items SET stock = 9, version = 2');
        await bank.query('UPDATE bins SET stock = 9');
        await bank.query('INSERT INTO bins (id, stock) VALUES (2, 3)');
        await bank.query('INSERT INTO item_bins VALUES (1, 2)');
        return await em.transactional((inner) => inner.execute(LOCK).then(() => work(inner)));
      };
      return locker.using('order', (lease) => fencedTransaction(client, lease, call));
    }

    const findLocked = (em: EntityManager, ids: number[], options = {}) =>
      em.find(Item, ids, { lockMode: driver.LockMode.PESSIMISTIC_WRITE, ...options });

    async function flushed<T>(em: EntityManager, result: T): Promise<T> {
      await em.flush();
      return result;
    }

    const setStock = (em: EntityManager, rows: Row[], stock: number) =>
      flushed(
        em,
        rows.map((row) => Object.assign(row, { stock })),
      );
    const sell = (ids: number[]) => async (em: EntityManager) => setStock(em, await findLocked(em, ids), 8);

    /** Runs two calls under different keys and row locks. `second` starts once both have finished `first`. */
    function runBoth(
      first: (em: EntityManager, id: number) => Promise<unknown>,
      second: (em: EntityManager, id: number) => Promise<unknown>,
    ) {
      const calls = [1, 2].map((id) => ({ id, ready: Promise.withResolvers<void>() }));
      const run = async (em: EntityManager, { id, ready }: (typeof calls)[number]) => {
        await em.execute(LOCK.replace('1', String(id)));
        await first(em, id).finally(ready.resolve);
        await Promise.all(calls.map((call) => call.ready.promise));
        return await second(em, id);
      };
      const transact = (call: (typeof calls)[number]) =>
        locker.using(`order:${call.id}`, (lease) =>
          fencedTransaction(mikroOrmTransactions(orm.em), lease, (em) =>
            em.count(Item).then(() => em.transactional((inner) => run(inner, call))),
          ),
        );
      return Promise.allSettled(calls.map(transact));
    }

    describe.each<[string, Work, object]>([
      ['a versioned entity', sell([1]), [{ stock: 8, version: 3 }]],
      ['several versioned entities', sell([1, 2]), [{ version: 3 }, { version: 3 }]],
      ['a database default', (em) => flushed(em, em.create(Bin, { id: 3 })), { stock: 7, doubled: 14 }],
      [
        'several defaults',
        (em) => flushed(em, [em.create(Bin, { id: 3 }), em.create(Bin, { id: 4 })]),
        [{ stock: 7 }, { stock: 7 }],
      ],
      ['an UPDATE that changes nothing', (em) => setStock(em, [em.getReference(Bin, 1)], 9), [{ doubled: 18 }]],
      ['upsert() of a newer row', (em) => em.upsert(Bin, { id: 2 }), { stock: 3 }],
      [
        'upsertMany()',
        (em) => em.upsertMany(Bin, [{ id: 2 }, { id: 3 }], { onConflictAction: 'ignore' }),
        [{ stock: 3 }, { stock: 7 }],
      ],
      [
        'a populated collection',
        async (em) => (await findLocked(em, [1], { populate: ['bins'], strategy: 'select-in' }))[0]?.bins?.loadItems(),
        [{ id: 2 }],
      ],
    ])('for %s', (_, work, expected) => {
      it('return the newest rows', async () => {
        expect(await afterLock(work)).toMatchObject(expected);
      });

      it("do not exempt the application's next read", async () => {
        const call = afterLock((em) => work(em).then(() => em.find(Bin, {}, { fields: ['stock'] })));
        await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
      });
    });

    it('find the version conflict of entities that were loaded before the lock', async () => {
      let items: Row[] = [];
      const call = afterLock(
        (em) => setStock(em, items, 5),
        async (em) => (items = await em.find(Item, {})),
      );
      await expect(call).rejects.toBeInstanceOf(driver.OptimisticLockError);
      expect(await bank.query('SELECT stock FROM items')).toEqual([{ stock: 9 }, { stock: 9 }]);
    });

    it('let two calls ignore the same row without a deadlock', async () => {
      const results = await runBoth(
        // This takes the same lock as the upsert's own INSERT, at a point where the two calls can meet.
        (em) => em.execute('INSERT IGNORE INTO bins (id) VALUES (1)'),
        (em) => em.upsert(Bin, { id: 1 }, { onConflictAction: 'ignore' }),
      );
      expect(results).toMatchObject([{ value: { stock: 10 } }, { value: { stock: 10 } }]);
    });

    describe('if two calls write most rows of a table, which the server then scans,', () => {
      const addBin = (em: EntityManager, id: number) => em.execute(`INSERT INTO bins (id) VALUES (${id + 1})`);
      const listBins = (id: number) => Array.from({ length: 50 }, (_, index) => ({ id: id * 100 + index }));

      // The server would otherwise plan with the statistics of earlier tests.
      beforeEach(() => bank.query('ANALYZE TABLE bins'));

      it('lock no row after an INSERT', async () => {
        const results = await runBoth(addBin, (em, id) => {
          const bins = listBins(id).map((bin) => em.create(Bin, bin));
          return flushed(em, bins.at(-1));
        });
        expect(results).toMatchObject([{ value: { stock: 7 } }, { value: { stock: 7 } }]);
      });

      it("cause a deadlock after an upsert, whose error names READ COMMITTED and is still MikroORM's", async () => {
        // Knex prints this when the deadlock has removed its savepoint.
        allowWarnings(/Transaction was implicitly committed/);
        const results = await runBoth(addBin, (em, id) => em.upsertMany(Bin, listBins(id)));
        const advice = expect.stringMatching(/Deadlock found .* READ COMMITTED.* gap locks/);
        const reason = { name: 'DeadlockException', errno: 1213, message: advice, stack: advice };
        expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason }]);
      });
    });

    it('pass at READ COMMITTED, as do those of the application', async () => {
      const base = mikroOrmTransactions(orm.em);
      const isolationLevel = driver.IsolationLevel.READ_COMMITTED;
      const transaction: typeof base.transaction = (work) => orm.em.fork().transactional(work, { isolationLevel });
      const count = afterLock((em) => sell([1])(em).then(() => em.count(Bin)), undefined, { ...base, transaction });
      expect(await count).toBe(2);
    });

    it('do not include a collection that the application loads', async () => {
      const call = afterLock(async (em) => (await findLocked(em, [1]))[0]?.bins?.loadItems());
      await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('do not include the read of a hook', async () => {
      const call = afterLock((em) => {
        em.getEventManager().registerSubscriber({ afterUpdate: () => em.find(Bin, {}).then(() => undefined) });
        return sell([1])(em);
      });
      await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
    });
  });
});
