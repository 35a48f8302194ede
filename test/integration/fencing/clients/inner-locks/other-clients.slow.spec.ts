import { TransactionalAdapterDrizzleOrm } from '@nestjs-cls/transactional-adapter-drizzle-orm';
import { MikroORM } from '@mikro-orm/mysql';
import { drizzle } from 'drizzle-orm/mysql2';
import knex from 'knex';
import { createPool } from 'mysql2/promise';
import * as fencing from 'nestjs-locked/fencing';
import pg from 'pg';
import { Sequelize, type Transaction } from 'sequelize';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { MYSQL_ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createHost } from '../../../../support/fencing/open-client.mjs';
import { describeRowLocks } from './describe-row-locks.js';
import { describeSessionLocks } from './describe-session-locks.js';
import type { Level, Query, Subject } from './subject.js';

// Error 1020 rolls back the whole transaction, so Sequelize does not find its savepoint.
allowWarnings(/^Rolling back transaction .*SAVEPOINT .* does not exist/);

type Rows = Awaited<ReturnType<Query>>;

interface Host {
  readonly tx: { execute(sql: string): Promise<[Rows]> };
  withTransaction<T>(work: () => Promise<T>): Promise<T>;
}

const transactOn =
  (client: fencing.AnyTransactionClient): Subject['transact'] =>
  (lease, work) =>
    fencing.fencedTransaction(client, lease, work);

async function openJoinedPool(url: string): Promise<Subject> {
  const pool = fencing.joinTransactions(new pg.Pool({ connectionString: url }));
  const queryOn =
    (target: pg.Pool | pg.PoolClient): Query =>
    async (sql) =>
      (await target.query<Rows[number]>(sql)).rows;
  return {
    transact: transactOn(fencing.pgTransactions(pool)),
    query: queryOn(pool),
    async inner(work) {
      const connection = await pool.connect();
      try {
        await connection.query('BEGIN');
        const result = await work(queryOn(connection));
        await connection.query('COMMIT');
        return result;
      } finally {
        connection.release();
      }
    },
    close: () => pool.end(),
  };
}

async function openHost(url: string, level?: Level): Promise<Subject> {
  const pool = createPool({ uri: url });
  const defaultTxOptions = level ? { isolationLevel: level.toLowerCase() } : {};
  const adapter = new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db', defaultTxOptions });
  const host = (await createHost(drizzle({ client: pool }), adapter)) as Host;
  const query: Query = async (sql) => (await host.tx.execute(sql))[0];
  return {
    transact: transactOn(fencing.clsTransactions(host as never)),
    query,
    inner: (work) => host.withTransaction(() => work(query)),
    close: () => pool.end(),
  };
}

async function openSequelize(url: string, level?: Level): Promise<Subject> {
  const sequelize = new Sequelize(url, { logging: false, ...(level && { isolationLevel: level }) });
  const current = () => fencing.currentTransaction(sequelize);
  const queryOn =
    (getTransaction: () => Transaction): Query =>
    async (sql) =>
      (await sequelize.query(sql, { transaction: getTransaction() }))[0] as Rows;
  return {
    transact: transactOn(fencing.sequelizeTransactions(sequelize)),
    query: queryOn(current),
    inner: (work) => sequelize.transaction({ transaction: current() }, (savepoint) => work(queryOn(() => savepoint))),
    close: () => sequelize.close(),
  };
}

async function openKnex(url: string): Promise<Subject> {
  const db = knex({ client: 'mysql2', connection: url, pool: { min: 0 } });
  const queryOn =
    (getTransaction: () => knex.Knex): Query =>
    async (sql) =>
      ((await getTransaction().raw(sql)) as [Rows])[0];
  return {
    transact: transactOn(fencing.knexTransactions(db)),
    query: queryOn(() => fencing.currentTransaction(db)),
    inner: (work) => fencing.currentTransaction(db).transaction((savepoint) => work(queryOn(() => savepoint))),
    close: () => db.destroy(),
  };
}

async function openMikroOrm(url: string): Promise<Subject> {
  const orm = await MikroORM.init({ clientUrl: url, discovery: { warnWhenNoEntities: false }, pool: { min: 0 } });
  const query: Query = (sql) => orm.em.execute(sql);
  return {
    transact: transactOn(fencing.mikroOrmTransactions(orm.em)),
    query,
    inner: (work) => orm.em.transactional(() => work(query)),
    close: () => orm.close(),
  };
}

describe('with a joined pool of pg,', () => {
  const bank = useBank('postgres');
  describeSessionLocks('postgres', bank, () => openJoinedPool(bank.url));
});

describe.each(MYSQL_ENGINES)('on %s', (engine) => {
  const bank = useBank(engine);

  describe('with nestjs-cls,', () => {
    describeRowLocks(engine, bank, (level) => openHost(bank.url, level));
  });
  describe('with Sequelize,', () => {
    describeRowLocks(engine, bank, (level) => openSequelize(bank.url, level));
  });
  describe('with Knex,', () => {
    describeRowLocks(engine, bank, () => openKnex(bank.url), { hasLevels: false });
  });
  describe('with MikroORM,', () => {
    describeRowLocks(engine, bank, () => openMikroOrm(bank.url), { hasLevels: false });
  });
});
