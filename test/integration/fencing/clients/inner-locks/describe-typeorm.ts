import { fencedTransaction } from 'nestjs-locked/typeorm';
import type * as TypeOrm from 'typeorm';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { describeRowLocks, LOCK, OLD_SNAPSHOT, readBeforeOtherSale } from './describe-row-locks.js';
import { describeSessionLocks } from './describe-session-locks.js';
import { type Level, type Query, type Subject, useSubjects } from './subject.js';

type Library = Pick<typeof TypeOrm, 'DataSource' | 'EntitySchema'>;

const ORDERS_DDL = 'CREATE TABLE orders (id int PRIMARY KEY, owner int NOT NULL, state int NOT NULL DEFAULT 7)';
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
  ];
}

export function describeTypeOrm(load: () => Library, { hasLevelOption = true } = {}): void {
  describe.each(ENGINES)('on %s', (engine) => {
    const bank = useBank(engine, { orders: ORDERS_DDL });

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

      it('gets the generated values of insert()', async () => {
        const { generatedMaps } = await afterLock((manager) => manager.insert('orders', { id: 2, owner: 1 }));
        expect(generatedMaps).toMatchObject([{ state: 7 }]);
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
