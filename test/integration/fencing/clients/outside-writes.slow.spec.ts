// Writes on a registered client that does not join its fenced transactions.
import type { EntityManager } from '@mikro-orm/postgresql';
import type { Propagation, TransactionHost } from '@nestjs-cls/transactional';
import { drizzle } from 'drizzle-orm/node-postgres';
import type { PostgresJsDatabase } from 'drizzle-orm/postgres-js';
import type { Knex } from 'knex';
import type { Kysely } from 'kysely';
import type { Pool as MysqlPool } from 'mysql2/promise';
import { afterCommit, detached, LockUsageError } from 'nestjs-locked';
import { Locker } from 'nestjs-locked/core';
import { currentTransaction, fencedTransaction } from 'nestjs-locked/fencing';
import { postgres } from 'nestjs-locked/postgres';
import type { Pool, PoolClient } from 'pg';
import type { Sql, TransactionSql } from 'postgres';
import type { Sequelize } from 'sequelize';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { listClients, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { ignoreErrors } from '../../../support/fencing/rules/rule.js';
import { Gate } from '../../../support/gate.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { DECLINED, UNCHANGED, useService, type Work } from './describe-joining.js';

const WRITE = 'UPDATE accounts SET balance = 0 WHERE id = 1';
const WRITTEN = [0, 100, 100];
const OUTSIDE = refusalOf('fencing-outside-write');

const warnings = captureWarnings();
let client: OpenClient;

type Bank = ReturnType<typeof useBank>;
type Callback = (error: Error | null | undefined) => void;

function useClient(name: string, bank: Bank, user: 'url' | 'adminUrl' = 'url') {
  beforeEach(async () => {
    client = await openClient(name, bank[user], 3);
  });
  const service = useService(() => client.transactions);
  afterEach(() => client.close());

  return {
    ...service,
    /** The method catches the error of each write, and fails all the same. */
    async expectRefused(...writes: Work[]): Promise<void> {
      for (const write of writes) await expect(service.run(() => ignoreErrors(write))).rejects.toMatchObject(OUTSIDE);
      expect(await bank.balances()).toEqual(UNCHANGED);
    },
  };
}

function describeClient(name: string, bank: Bank, advice: string): void {
  describe(`a write outside the transaction with ${name}`, () => {
    const { run, emit, expectRefused } = useClient(name, bank);
    const write = () => client.writeOutside!(1, 0);
    const transactions = () => client.transactions;

    it('is refused, with the way out for that client', async () => {
      await expectRefused(write);
      const call = run(write);
      await expect(call).rejects.toThrow(LockUsageError);
      await expect(call).rejects.toThrow(advice);
    });

    it('is refused in an inner transaction', () =>
      expectRefused(() => transactions().transaction(async (tx) => await transactions().query(tx, WRITE))));

    it('is refused in a task that outlives a rollback, which may still begin a fenced transaction', async () => {
      const gate = new Gate();
      const lease = await createLocker().acquire('other');
      const tasks: Promise<unknown>[] = [];
      const call = run(() => {
        tasks.push(gate.pass().then(write));
        tasks.push(gate.pass().then(() => fencedTransaction(transactions(), lease, () => client.write(2, 0))));
        throw DECLINED;
      });
      await expect(call).rejects.toBe(DECLINED);

      gate.open();
      expect(await Promise.allSettled(tasks)).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled' }]);
      expect(await bank.balances()).toEqual([100, 0, 100]);
    });

    it('passes in detached(), in an event handler, and in another request', async () => {
      const gate = new Gate();
      const request = gate.entered.then(() => client.writeOutside!(3, 0)).finally(() => gate.open());
      const call = run(async () => {
        await detached(write);
        await emit(() => client.writeOutside!(2, 0));
        await gate.pass();
      });
      await Promise.all([call, request]);
      expect([await bank.balances(), warnings]).toEqual([[0, 0, 0], []]);
    });

    it('passes in afterCommit(), and in a task after the commit', async () => {
      const gate = new Gate();
      let task: Promise<unknown> | undefined;
      await run(() => {
        afterCommit(write);
        task = gate.pass().then(() => client.writeOutside!(2, 0));
      });
      gate.open();
      await task;
      expect([await bank.balances(), warnings]).toEqual([[0, 0, 100], []]);
    });

    it('passes if `strict` allows it', async () => {
      const lease = await createLocker({ strict: { allow: ['fencing-outside-write'] } }).acquire('key');
      await fencedTransaction(transactions(), lease, write);
      expect(await bank.balances()).toEqual(WRITTEN);
    });
  });
}

/** The method opens the pool's second socket, on which another request then writes from a callback. */
async function expectBystanderUnaffected(
  run: (work: Work) => Promise<unknown>,
  read: () => PromiseLike<unknown>,
  query: (sql: string, callback: Callback) => unknown,
): Promise<void> {
  const gate = new Gate();
  const call = run(() => read().then(() => gate.pass()));
  await gate.entered;
  const error = await new Promise((resolve) => query('SELECT 1', () => query(WRITE, resolve)));
  gate.open();
  await call;
  expect(error).toBeFalsy();
}

const writeInCallback = (query: (sql: string, callback: Callback) => unknown) => () =>
  new Promise((resolve) => query('SELECT 1', () => query(WRITE, resolve)));

describe('on PostgreSQL', () => {
  const bank = useBank('postgres');
  const mikroOrms = listClients('postgres').filter((name) => name.startsWith('MikroORM'));
  const hosts = listClients('postgres').filter((name) => name.endsWith('nestjs-cls'));

  describeClient('the plain driver', bank, 'joinTransactions(pool)');
  describeClient('postgres.js', bank, 'currentTransaction(sql)');
  describeClient('Drizzle', bank, 'currentTransaction(db)');
  describeClient('Drizzle and postgres.js', bank, 'currentTransaction(db)');
  describeClient('Drizzle and nestjs-cls', bank, 'txHost.tx');
  describeClient('Kysely', bank, 'currentTransaction(db)');
  describeClient('Knex', bank, 'currentTransaction(knex)');
  describeClient('Sequelize', bank, '{ transaction: null }');
  for (const name of mikroOrms) describeClient(name, bank, 'without fork()');

  describe.each<[string, (injected: never) => PromiseLike<unknown>]>([
    ['Knex', (knex: Knex) => knex('accounts').where({ id: 1 }).update({ balance: 0 })],
    ['postgres.js', (sql: Sql) => sql`UPDATE accounts SET balance = 0 WHERE id = 1`],
    ['Drizzle and postgres.js', (db: PostgresJsDatabase) => db.execute(WRITE)],
    ['Drizzle and a joined pool', (pool: Pool) => drizzle({ client: pool }).execute(WRITE)],
  ])('a lazy query of %s that detached() returns', (name, build) => {
    const { run } = useClient(name, bank);

    it('is stored, unlike a write in its then()', async () => {
      const call = run(async () => {
        await detached(() => build(client.transactions.client as never)).then(() => client.write(2, 0));
        throw DECLINED;
      });
      await expect(call).rejects.toBe(DECLINED);
      expect([await bank.balances(), warnings]).toEqual([WRITTEN, []]);
    });
  });

  describe('a pool of pg', () => {
    const { run, expectRefused } = useClient('the plain driver', bank);
    const pool = () => client.transactions.client as Pool;
    const query = (sql: string, callback: Callback) => pool().query(sql, callback);

    it('refuses a write in a callback, on a connection, and among several statements', () =>
      expectRefused(
        writeInCallback(query),
        () =>
          new Promise<PoolClient>((done) => pool().connect((_, own) => own!.query(WRITE, () => done(own!)))).then(
            (own) => own.release(),
          ),
        () => pool().query(`SELECT 1; ${WRITE}`),
        () => pool().query('COPY accounts (id, balance) FROM STDIN'),
      ));

    it("refuses a write on the caller's connection", async () => {
      const connection = await pool().connect();
      await expectRefused(() => connection.query(WRITE)).finally(() => connection.release());
    });

    it('lets another request write from a callback', () =>
      expectBystanderUnaffected(run, () => pool().query('SELECT 1'), query));

    it('lets another request write on a connection that the method has released', async () => {
      const gate = new Gate();
      const call = run(async () => {
        const connections = [await pool().connect(), await pool().connect()];
        await gate.pass();
        for (const connection of connections) connection.release();
      });
      await gate.entered;
      const request = pool().query(WRITE);
      gate.open();
      await Promise.all([call, request]);
      expect(await bank.balances()).toEqual(WRITTEN);
    });

    it('lets a lock backend and reads use the pool', async () => {
      const admin = await openClient('the plain driver', bank.adminUrl, 3);
      const locker = new Locker(postgres({ pool: admin.transactions.client as Pool, createTable: true }));
      const result = await locker.using('outer', (lease) =>
        fencedTransaction(admin.transactions, lease, () =>
          locker.using('inner', { mode: 'shared' }, () => (admin.transactions.client as Pool).query('SELECT 1')),
        ),
      );
      await locker.close();
      await admin.close();
      expect(result.rowCount).toBe(1);
    });
  });

  describe.each(hosts)('a TransactionHost with %s', (name) => {
    const { run, expectRefused } = useClient(name, bank);

    it('refuses a write on the injected client', () => expectRefused(() => client.writeInjected!(1, 0)));

    it.each(['REQUIRES_NEW', 'NOT_SUPPORTED'])(
      'refuses a write under %s, except in detached()',
      async (propagation) => {
        const host = client.txHost as TransactionHost;
        const write = () => host.withTransaction(propagation as Propagation, () => client.write(1, 0));
        await expectRefused(write);

        await expect(run(() => detached(write).then(() => Promise.reject(DECLINED)))).rejects.toBe(DECLINED);
        expect(await bank.balances()).toEqual(WRITTEN);
      },
    );
  });

  describe('Postgres.js', () => {
    const { run, expectRefused } = useClient('postgres.js', bank);
    const sql = () => client.transactions.client as Sql;

    it('refuses a write in a fragment, a batch or a reserved connection', () =>
      expectRefused(
        () => sql()`${sql()`UPDATE accounts`} SET balance = 0`,
        () => sql().batch([sql()`SELECT 1`, sql().unsafe(WRITE)]),
        async () => {
          const reserved = await sql().reserve();
          await reserved.unsafe(WRITE).finally(() => reserved.release());
        },
      ));

    it('commits the writes of savepoints', async () => {
      await run(async () => {
        const tx = currentTransaction(client.transactions) as TransactionSql;
        await tx.savepoint((outer) => outer.savepoint('inner', (inner) => inner.unsafe(WRITE)));
        await (tx.savepoint as unknown as Sql)`UPDATE accounts SET balance = 0 WHERE id = 2`;
        await (tx as unknown as Sql).begin((inner) => inner`UPDATE accounts SET balance = 0 WHERE id = 3`);
      });
      expect(await bank.balances()).toEqual([0, 0, 0]);
    });
  });

  describe('Knex', () => {
    const { expectRefused } = useClient('Knex', bank);

    it('refuses a write on a copy of the instance', () =>
      expectRefused(() => (client.transactions.client as Knex).withUserParams({}).raw(WRITE)));
  });

  describe('Kysely', () => {
    const { expectRefused } = useClient('Kysely', bank);
    const db = () => client.transactions.client as Kysely<{ accounts: { balance: number } }>;

    it('refuses a write on a copy of the instance', () =>
      expectRefused(() => db().withSchema('public').updateTable('accounts').set({ balance: 0 }).execute()));
  });

  describe('Sequelize', () => {
    // `findOrCreate()` creates a temporary function.
    const { run, expectRefused } = useClient('Sequelize', bank, 'adminUrl');
    const getModel = () => (client.transactions.client as Sequelize).model('account');
    const listWrites = (options: { transaction?: null }): Work[] => [
      () => getModel().create({ id: 4, balance: 0 }, options),
      () => getModel().bulkCreate([{ id: 5, balance: 0 }], options),
      () => getModel().upsert({ id: 6, balance: 0 }, options),
      () => getModel().findOrCreate({ where: { id: 7, balance: 0 }, ...options }),
      () => getModel().increment('balance', { where: { id: 1 }, ...options }),
      () => getModel().destroy({ where: { id: 2 }, ...options }),
    ];

    it('refuses each write of a model', () => expectRefused(...listWrites({})));

    it('lets them pass with `transaction: null`', async () => {
      for (const write of listWrites({ transaction: null })) await run(write);
      expect(await bank.balances()).toEqual([101, 100, 0, 0, 0, 0]);
    });
  });

  describe.each(mikroOrms)('%s', (name) => {
    const { run, expectRefused } = useClient(name, bank);
    const em = () => client.transactions.client as EntityManager;

    it('refuses an inner transaction that does not join', () =>
      expectRefused(() => em().transactional((tx) => tx.execute(WRITE), { propagation: 'requires_new' })));

    it('commits one that joins', async () => {
      await run(() => em().transactional((tx) => tx.execute(WRITE)));
      expect(await bank.balances()).toEqual(WRITTEN);
    });
  });

  describe.each([
    ['Knex', 'client.logger', (tx: { client: object }) => Reflect.deleteProperty(tx.client, 'logger')],
    ['Sequelize', 'savepoints', (tx: object) => Reflect.deleteProperty(tx, 'savepoints')],
  ])('%s without `%s`', (name, member, remove) => {
    it('is refused before BEGIN, unless `strict` allows it', async () => {
      client = await openClient(name, bank.url, 2);
      let begun = 0;
      const transaction: OpenClient['transactions']['transaction'] = (work) =>
        client.transactions.transaction((tx) => (begun++, remove(tx as never), work(tx)));
      const transact = async (locker = createLocker()) =>
        fencedTransaction({ ...client.transactions, transaction }, await locker.acquire('key'), () =>
          client.write(1, 0),
        );

      await expect(transact()).rejects.toMatchObject(refusalOf('fencing-missing-internal'));
      await expect(transact()).rejects.toThrow(member);
      // The first call has examined the client in a transaction of its own.
      expect(begun).toBe(1);

      await transact(createLocker({ strict: { allow: ['fencing-missing-internal'] } }));
      await client.close();
      expect(await bank.balances()).toEqual(WRITTEN);
    });
  });
});

describe('on MariaDB', () => {
  const bank = useBank('mariadb');

  describeClient('the plain driver', bank, 'currentTransaction(pool)');
  describeClient('Drizzle', bank, 'currentTransaction(db)');
  describeClient('Kysely', bank, 'currentTransaction(db)');
  describeClient('Knex', bank, 'currentTransaction(knex)');
  describeClient('Sequelize', bank, '{ transaction: null }');

  describe('a pool of mysql2', () => {
    const { run, expectRefused } = useClient('the plain driver', bank);
    const pool = () => client.transactions.client as MysqlPool;
    const query = (sql: string, callback: Callback) => pool().pool.query(sql, callback);

    it('refuses a write in a callback, and a prepared one', () =>
      expectRefused(
        writeInCallback(query),
        () => pool().execute(WRITE),
        async () => {
          const connection = await pool().getConnection();
          await connection.prepare(WRITE).finally(() => connection.release());
        },
      ));

    it('lets another request write from a callback', () =>
      expectBystanderUnaffected(run, () => pool().query('SELECT 1'), query));
  });
});
