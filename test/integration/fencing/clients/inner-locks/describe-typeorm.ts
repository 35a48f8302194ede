import { fencedTransaction } from 'nestjs-locked/typeorm';
import type * as TypeOrm from 'typeorm';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { describeRowLocks, LOCK, OLD_SNAPSHOT, readBeforeOtherSale } from './describe-row-locks.js';
import { describeSessionLocks } from './describe-session-locks.js';
import { type Level, type Query, type Subject, useSubjects } from './subject.js';

type Library = Pick<typeof TypeOrm, 'DataSource' | 'EntitySchema'>;

const ORDERS_DDL = 'CREATE TABLE orders (id int PRIMARY KEY, owner int NOT NULL, state int NOT NULL DEFAULT 7)';
const SEATS_DDL = 'CREATE TABLE seats (line varchar(9), place int, owner int, PRIMARY KEY (line, place))';
const WITH_LOCK = { where: { id: 1 }, lock: { mode: 'pessimistic_write' } } as const;

const queryOn =
  (target: Pick<TypeOrm.EntityManager, 'query'>): Query =>
  (sql) =>
    target.query(sql);

function defineEntities({ EntitySchema }: Library) {
  const id = { type: 'int', primary: true } as const;
  return [
    new EntitySchema({ name: 'accounts', columns: { id, balance: { type: 'int' } } }),
    new EntitySchema({ name: 'orders', columns: { id, owner: { type: 'int' }, state: { type: 'int', default: 7 } } }),
    new EntitySchema({
      name: 'seats',
      columns: { line: { type: 'varchar', primary: true }, place: id, owner: { type: 'int' } },
    }),
  ];
}

export function describeTypeOrm(load: () => Library, { hasLevelOption = true } = {}): void {
  describe.each(ENGINES)('on %s', (engine) => {
    const bank = useBank(engine, { orders: ORDERS_DDL, seats: SEATS_DDL });

    async function open(isolation?: Level, options?: object): Promise<Subject & { source: TypeOrm.DataSource }> {
      const library = load();
      const entities = defineEntities(library);
      // TypeORM 0.3 prefers the old driver `mysql`, which cannot log in to MySQL 8.
      const connection = { type: engine, url: bank.url, connectorPackage: 'mysql2' };
      const source = await new library.DataSource({ ...connection, entities, ...options }).initialize();
      return {
        source,
        transact: (lease, work) => fencedTransaction(source, lease, isolation ? { isolation } : {}, work),
        query: queryOn(source),
        inner: (work) => source.transaction((manager) => work(queryOn(manager))),
        close: () => source.destroy(),
      };
    }

    describeSessionLocks(engine, bank, open);
    describeRowLocks(engine, bank, open);
    if (engine === 'postgres') return;

    describe('after its caller has read, an inner transaction of TypeORM', () => {
      const start = useSubjects(open);

      /** `work` runs after the row lock, and gets the locked account. */
      async function afterLock<T>(work: (manager: TypeOrm.EntityManager, account: object) => Promise<T>): Promise<T> {
        const { run, query, source } = await start();
        return await run(async () => {
          await readBeforeOtherSale(bank, query);
          await bank.query('INSERT INTO orders VALUES (1, 1, 0)');
          return await source.transaction(async (manager) =>
            work(manager, await manager.findOneOrFail('accounts', WITH_LOCK)),
          );
        });
      }

      it.each<[string, (manager: TypeOrm.EntityManager) => Promise<unknown>]>([
        ['countBy()', (manager) => manager.countBy('orders', { owner: 1 })],
        ['findOneBy()', (manager) => manager.findOneBy('orders', { id: 1 })],
        ['findBy()', (manager) => manager.findBy('orders', { id: 1 })],
        [
          'findBy() after an insert()',
          (manager) => manager.insert('orders', { id: 2, owner: 1 }).then(() => manager.findBy('orders', { owner: 1 })),
        ],
      ])('cannot call %s after its row lock', (_, read) => expect(afterLock(read)).rejects.toMatchObject(OLD_SNAPSHOT));

      describe.each<[string, (manager: TypeOrm.EntityManager, id: number) => Promise<unknown>]>([
        ['findBy()', async (manager, id) => (await manager.findBy('orders', { id }))[0]],
        ['getOne()', (manager, id) => manager.createQueryBuilder('orders', 'o').where('o.id = :id', { id }).getOne()],
        ['preload()', (manager, id) => manager.preload('orders', { id })],
      ])('that has saved a new entity, and calls %s by key,', (_, read) => {
        it.each([
          ['that entity', { id: 2, state: 7 }],
          ['a row that the old snapshot lacks', { id: 1, state: 0 }],
        ])('finds %s', async (_name, order) => {
          const found = afterLock((manager) =>
            manager.save('orders', { id: 2, owner: 1 }).then(() => read(manager, order.id)),
          );
          expect(await found).toMatchObject(order);
        });
      });

      it('cannot read after its row lock on a query runner either', async () => {
        const { run, query, source } = await start();
        const call = run(async () => {
          await readBeforeOtherSale(bank, query);
          const runner = source.createQueryRunner();
          await runner.startTransaction();
          await runner.query(LOCK);
          await runner.manager.count('orders');
        });
        await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
      });

      it('counts the new rows with a lock', async () => {
        const count = (manager: TypeOrm.EntityManager) => manager.count('orders', { lock: WITH_LOCK.lock });
        expect(await afterLock(count)).toBe(1);
      });

      it('saves a value that equals that of the old snapshot', async () => {
        await afterLock((manager, account) => manager.save('accounts', { ...account, balance: 100 }));
        expect(await bank.balances()).toEqual([100, 100, 100]);
      });

      it('removes a row that the old snapshot lacks', async () => {
        await afterLock((manager) => manager.remove('orders', { id: 1 }));
        expect(await bank.query('SELECT id FROM orders')).toEqual([]);
      });

      it('saves a new entity without locking the gap of its key', async () => {
        await afterLock(async (manager) => {
          await manager.save('orders', { id: 5, owner: 1 });
          await bank.query('INSERT INTO orders VALUES (6, 2, 0)');
        });
        expect(await bank.query('SELECT id FROM orders ORDER BY id')).toEqual([{ id: 1 }, { id: 5 }, { id: 6 }]);
      });

      it('saves a changed and a new entity together without locking that gap', async () => {
        // With few rows, the server would scan and lock the whole table.
        const rows = Array.from({ length: 200 }, (_, index) => `(${index + 10}, 0)`);
        await bank.query(`INSERT INTO accounts VALUES ${rows.join(', ')}`);
        await bank.query('ANALYZE TABLE accounts');

        await afterLock(async (manager, account) => {
          await manager.save('accounts', [
            { ...account, balance: 100 },
            { id: 500, balance: 5 },
          ]);
          await bank.query('INSERT INTO accounts VALUES (600, 6)');
        });
        const stored = await bank.query('SELECT balance FROM accounts WHERE id IN (1, 500, 600) ORDER BY id');
        expect(stored).toEqual([{ balance: 100 }, { balance: 5 }, { balance: 6 }]);
      });

      it('saves entities with a composite key that equal those of the old snapshot', async () => {
        const { run, query, source } = await start();
        await bank.query("INSERT INTO seats VALUES ('a?', 1, 0), ('a?', 2, 0)");
        const seats = [1, 2, 3].map((place) => ({ line: 'a?', place, owner: 0 }));
        await run(async () => {
          await readBeforeOtherSale(bank, query);
          await bank.query('UPDATE seats SET owner = 7');
          await source.transaction((manager) => manager.query(LOCK).then(() => manager.save('seats', seats)));
        });
        expect(await bank.query('SELECT * FROM seats ORDER BY place')).toEqual(seats);
      });

      it.each([';', ' -- The newest balance.', '; -- The newest balance.'])(
        'gives the newest rows to a subscriber of save() whose SQL ends with "%s"',
        async (ending) => {
          const { run, query, source } = await start();
          let rows: unknown;
          source.subscribers.push({
            async beforeInsert({ manager }) {
              rows = await manager.query(`SELECT balance FROM accounts WHERE id = 1${ending}`);
            },
          });
          const order = (manager: TypeOrm.EntityManager) =>
            manager.query(LOCK).then(() => manager.save('orders', { id: 5, owner: 1 }));
          await run(() => readBeforeOtherSale(bank, query).then(() => source.transaction(order)));
          expect(rows).toEqual([{ balance: 90 }]);
        },
      );

      it('gets the generated values of insert()', async () => {
        const { generatedMaps } = await afterLock((manager) => manager.insert('orders', { id: 2, owner: 1 }));
        expect(generatedMaps).toMatchObject([{ state: 7 }]);
      });
    });

    describe('two callers that have read, and then book the same room under its row lock,', () => {
      const start = useSubjects(open);
      const findFree = (lock: string) =>
        `SELECT id FROM accounts WHERE id = 1 AND NOT EXISTS (SELECT * FROM orders WHERE owner = 1 ${lock})`;

      async function bookTwice(read: string, level?: Level): Promise<unknown[]> {
        const { run, query, inner } = await start(level);
        const hasRead = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
        const book = async (id: number) => {
          await query('SELECT id FROM orders').finally(hasRead[id]?.resolve);
          await Promise.all(hasRead.map(({ promise }) => promise));
          await inner(async (own) => {
            await own(LOCK);
            if ((await own(read)).length > 0) await own(`INSERT INTO orders VALUES (${id}, 1, 0)`);
          });
        };
        await Promise.all([0, 1].map((id) => run(() => book(id), `guest:${id}`)));
        return await bank.query('SELECT id FROM orders');
      }

      it('book it once at READ COMMITTED', async () => {
        expect(await bookTwice(findFree(''), 'READ COMMITTED')).toHaveLength(1);
      });

      it('book it once if the query and its subquery each have FOR UPDATE', async () => {
        expect(await bookTwice(`${findFree('FOR UPDATE')} FOR UPDATE`)).toHaveLength(1);
      });

      it('book it twice if only the query has FOR UPDATE, as the manual warns', async () => {
        expect(await bookTwice(`${findFree('')} FOR UPDATE`)).toHaveLength(2);
      });
    });

    if (hasLevelOption) {
      describe('with `isolationLevel` on the data source', () => {
        const start = useSubjects(() => open(undefined, { isolationLevel: 'READ COMMITTED' }));

        it('an inner transaction may read after its row lock at READ COMMITTED', async () => {
          const { run, query, inner } = await start();
          const readAfterLock = (own: Query) => own(LOCK).then(() => own('SELECT balance FROM accounts WHERE id = 1'));
          const rows = await run(() => readBeforeOtherSale(bank, query).then(() => inner(readAfterLock)));
          expect(rows).toEqual([{ balance: 90 }]);
        });
      });
    }
  });
}
