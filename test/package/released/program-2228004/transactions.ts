// The transaction clients of `nestjs-locked/fencing`. They need a database server, so no client connects: each fenced
// transaction is refused before it begins. The callbacks check the type of each client's transaction.
import { equal, rejects, throws } from 'node:assert/strict';
import { join } from 'node:path';
import { MikroORM } from '@mikro-orm/postgresql';
import { drizzle } from 'drizzle-orm/node-postgres';
import createKnex from 'knex';
import { Kysely, PostgresDialect } from 'kysely';
import mongoose from 'mongoose';
import { createPool } from 'mysql2/promise';
import { type Lease, Locker, LockUsageError } from 'nestjs-locked/core';
import {
  type AnyTransactionClient,
  currentTransaction,
  drizzleTransactions,
  fencedTransaction,
  type FencedTransactionOptions,
  fenceTableDdl,
  insideTransaction,
  knexTransactions,
  kyselyTransactions,
  mikroOrmTransactions,
  type MongooseTransactionClient,
  mongooseTransactions,
  mysql2Transactions,
  pgTransactions,
  prismaTransactions,
  sequelizeTransactions,
  type TransactionClient,
  type TransactionOf,
} from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { fencedTransaction as fencedTypeOrmTransaction } from 'nestjs-locked/typeorm';
import { Pool, type PoolClient } from 'pg';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';

interface PrismaTransaction {
  $queryRawUnsafe(sql: string): Promise<unknown>;
}

/** A real `PrismaClient` has to be generated. */
const prisma = {
  $queryRawUnsafe: async (_sql: string): Promise<unknown> => [],
  $transaction: <T>(work: (tx: PrismaTransaction) => Promise<T>): Promise<T> => work(prisma),
};

export async function useTransactions(folder: string): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }));
  const lease = await locks.acquire('stock');
  await useCustomClient(lease);
  await useTypeOrm(lease, folder);
  await lease.release();
  await useClients(lease, folder);
  await locks.close();
}

async function useClients(released: Lease, folder: string): Promise<void> {
  // A host that is a path names the folder of a Unix socket.
  const pool = new Pool({ host: folder });
  const mysqlPool = createPool({ socketPath: join(folder, 'mysql.sock') });
  const kysely = new Kysely<{ stock: { sku: string } }>({ dialect: new PostgresDialect({ pool }) });
  const knex = createKnex({ client: 'pg' });
  const sequelize = new Sequelize({ dialect: 'postgres', host: folder });
  const orm = MikroORM.initSync({ host: folder, dbName: 'shop', discovery: { warnWhenNoEntities: false } });
  const session: MongooseTransactionClient<mongoose.ClientSession> = mongooseTransactions(mongoose.createConnection());
  const options: FencedTransactionOptions = { table: 'shop_fences', tick: new Date() };

  const refuse = async <Tx>(client: AnyTransactionClient<Tx>, work: (tx: Tx) => Promise<unknown>): Promise<void> => {
    await rejects(fencedTransaction(client, released, work), LockUsageError);
    await rejects(fencedTransaction(client, released, options, work), LockUsageError);
  };
  await refuse(pgTransactions(pool), (tx) => tx.query('SELECT 1'));
  await refuse(mysql2Transactions(mysqlPool), (tx) => tx.execute('SELECT 1'));
  await refuse(drizzleTransactions(drizzle({ client: pool })), async (tx) => tx.execute('SELECT 1'));
  await refuse(kyselyTransactions(kysely, pool), (tx) => tx.selectFrom('stock').select('sku').execute());
  await refuse(knexTransactions(knex), async (tx) => tx.isCompleted());
  await refuse(sequelizeTransactions(sequelize), (transaction) => sequelize.query('SELECT 1', { transaction }));
  await refuse(mikroOrmTransactions(orm.em), (em) => em.flush());
  await refuse(prismaTransactions(prisma), (tx) => tx.$queryRawUnsafe('SELECT 1'));
  await refuse(session, async (tx) => tx.inTransaction());
  equal(session.isInTransaction(), false);

  const mock = {};
  throws(() => currentTransaction(pool), LockUsageError);
  const tx: TransactionOf<Pool> = await insideTransaction(pool, mock, async () => currentTransaction(pool));
  equal(tx satisfies PoolClient, mock);
  await Promise.all([pool.end(), mysqlPool.end(), knex.destroy(), sequelize.close(), orm.close()]);
}

async function useCustomClient(lease: Lease): Promise<void> {
  const tx = { id: 1 };
  const client: TransactionClient<typeof tx> = {
    client: {},
    transaction: (work) => work(tx),
    query: async () => [],
    flush: async () => undefined,
    isInTransaction: (except) => except !== tx,
  };
  // The client reports an open transaction.
  await rejects(
    fencedTransaction(client, lease, async ({ id }) => id),
    LockUsageError,
  );
  equal(await insideTransaction(client.client, tx, async () => currentTransaction(client).id), 1);
}

async function useTypeOrm(lease: Lease, folder: string): Promise<void> {
  const dataSource = await new DataSource({ type: 'better-sqlite3', database: join(folder, 'shop.db') }).initialize();
  try {
    await dataSource.query(fenceTableDdl('sqlite'));
    equal(await fencedTypeOrmTransaction(dataSource, lease, { mysqlIdleTimeout: true }, async () => 'done'), 'done');
  } finally {
    await dataSource.destroy();
  }
}
