// Fenced transactions with each database client other than TypeORM, and `guard()` in the application's own transaction.
import { equal, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { MikroORM } from '@mikro-orm/postgresql';
import { Injectable, Module } from '@nestjs/common';
import { ClsPluginTransactional, TransactionHost } from '@nestjs-cls/transactional';
import { TransactionalAdapterDrizzleOrm } from '@nestjs-cls/transactional-adapter-drizzle-orm';
import { NestFactory } from '@nestjs/core';
import { drizzle } from 'drizzle-orm/node-postgres';
import createKnex from 'knex';
import { Kysely, PostgresDialect } from 'kysely';
import { MongoClient } from 'mongodb';
import mongoose from 'mongoose';
import { createPool } from 'mysql2/promise';
import { ClsModule } from 'nestjs-cls';
import { type Lease, Locked, Locker, LockModule, LockUsageError, memory, StaleTokenError } from 'nestjs-locked';
import {
  clsTransactions,
  drizzleTransactions,
  fencedTransaction,
  guard,
  knexTransactions,
  kyselyTransactions,
  mikroOrmTransactions,
  mongooseTransactions,
  mysql2Transactions,
  parseFencingToken,
  pgTransactions,
  prismaPool,
  prismaTransactions,
  resetFence,
  sequelizeTransactions,
  type TransactionClient,
} from 'nestjs-locked/fencing';
import * as mongodb from 'nestjs-locked/mongodb';
import { Pool } from 'pg';
import { Sequelize } from 'sequelize';
import { FOLDER, MEMORY_URL, NEST_OPTIONS, POSTGRES_URL, startApp } from './support.js';

const INSERT = 'INSERT INTO client_write DEFAULT VALUES';

export async function useDatabaseClients(): Promise<void> {
  const pool = new Pool({ connectionString: POSTGRES_URL });
  await pool.query('CREATE TABLE client_write (id serial)');
  const locks = new Locker(memory({ singleProcess: true }));

  await usePostgresClients(locks, pool);
  await useGuard(locks, pool);
  await useClientsWithoutServer(await locks.using('ended', (lease) => lease));
  await useCls(pool);
  // This comes last, because the other clients reject a pool that has passed through `prismaPool()`.
  await usePrismaPool(pool);
  await locks.close();
  await pool.end();
}

/** Checks that `write` commits its row, and rolls it back if the function that it calls last throws. */
async function expectAtomic(pool: Pool, write: (finish: () => void) => Promise<unknown>): Promise<void> {
  const decline = (): never => {
    throw new Error('Declined');
  };
  await write(() => undefined);
  await rejects(write(decline), /Declined/);
  equal((await pool.query('DELETE FROM client_write')).rowCount, 1);
}

async function usePostgresClients(locks: Locker, pool: Pool): Promise<void> {
  const kysely = new Kysely<{ client_write: object }>({ dialect: new PostgresDialect({ pool }) });
  const knex = createKnex({ client: 'pg', connection: POSTGRES_URL });
  const sequelize = new Sequelize(POSTGRES_URL, { logging: false });
  const orm = await MikroORM.init({ clientUrl: POSTGRES_URL, discovery: { warnWhenNoEntities: false } });

  const check = <Tx>(client: TransactionClient<Tx>, insert: (tx: Tx) => PromiseLike<unknown>): Promise<void> =>
    expectAtomic(pool, (finish) =>
      locks.using('stock', (lease) => fencedTransaction(client, lease, async (tx) => await insert(tx).then(finish))),
    );
  await check(pgTransactions(pool), (tx) => tx.query(INSERT));
  await check(drizzleTransactions(drizzle({ client: pool })), (tx) => tx.execute(INSERT));
  await check(kyselyTransactions(kysely, pool), (tx) => tx.insertInto('client_write').defaultValues().execute());
  await check(knexTransactions(knex), (tx) => tx.raw(INSERT));
  await check(sequelizeTransactions(sequelize), (transaction) => sequelize.query(INSERT, { transaction }));
  await check(mikroOrmTransactions(orm.em), (em) => em.execute(INSERT));
  await Promise.all([knex.destroy(), sequelize.close(), orm.close()]);
}

async function useGuard(locks: Locker, pool: Pool): Promise<void> {
  const client = await pool.connect();
  const execute = async (sql: string, params: unknown[]) => (await client.query(sql, params)).rowCount;
  const write = async (fence: Parameters<typeof guard>[0], tick?: Date): Promise<void> => {
    await client.query('BEGIN');
    try {
      await guard(fence, execute, { engine: 'postgres', ...(tick && { tick }) });
      await client.query('COMMIT');
    } catch (error) {
      await client.query('ROLLBACK');
      throw error;
    }
  };

  const sent = await locks.using('invoice', (lease) => JSON.stringify(lease));
  const older = parseFencingToken(JSON.parse(sent));
  await locks.using('invoice', (lease) => write(lease));
  await rejects(write(older), StaleTokenError);
  await resetFence('invoice', 'memory', execute, { engine: 'postgres' });
  await write(older);

  const commitTick = () => locks.using('settle', (lease) => write(lease, new Date('2026-01-01T03:00:00Z')));
  await commitTick();
  await rejects(commitTick(), StaleTokenError);
  client.release();
}

/** No client connects, because the lease has ended. The callbacks check the type of each client's transaction. */
async function useClientsWithoutServer(ended: Lease): Promise<void> {
  const mysqlPool = createPool({ socketPath: join(FOLDER, 'mysql.sock') });
  const mongoClient = new MongoClient(`mongodb://${encodeURIComponent(join(FOLDER, 'mongodb.sock'))}/shop`);
  const db = mongoClient.db();
  // Imitates a `PrismaClient`, which would have to be generated.
  const prismaTransaction = { $queryRawUnsafe: async (_sql: string): Promise<unknown> => [] };
  const prisma = {
    ...prismaTransaction,
    $transaction: <T>(work: (tx: typeof prismaTransaction) => Promise<T>): Promise<T> => work(prismaTransaction),
  };

  const calls = [
    () => fencedTransaction(mysql2Transactions(mysqlPool), ended, (tx) => tx.execute(INSERT)),
    () => fencedTransaction(prismaTransactions(prisma), ended, (tx) => tx.$queryRawUnsafe(INSERT)),
    () => fencedTransaction(mongooseTransactions(mongoose.createConnection()), ended, async (tx) => tx.id),
    () => mongodb.fencedTransaction(db, ended, async (session) => session.id),
    () => mongodb.fencedUpdate(db.collection('stock'), ended, { sku: 'a' }, { $set: { remaining: 1 } }),
    () => mongodb.guard(ended, db, mongoClient.startSession()),
  ];
  for (const call of calls) await rejects(call, LockUsageError);
  await Promise.all([mysqlPool.end(), mongoClient.close()]);
}

async function usePrismaPool(pool: Pool): Promise<void> {
  const joinedPool = prismaPool(pool);

  @Injectable()
  class Shop {
    /** Imitates Prisma 8, which takes a connection from its pool for each query. */
    @Locked('prisma', { transaction: true })
    async sell(finish: () => void): Promise<void> {
      const connection = await joinedPool.connect();
      await connection.query(INSERT);
      connection.release();
      finish();
    }
  }

  const app = await startApp({ backend: MEMORY_URL, transactions: pgTransactions(pool) }, { providers: [Shop] });
  await expectAtomic(pool, (finish) => app.get(Shop).sell(finish));
  await app.close();
}

async function useCls(pool: Pool): Promise<void> {
  const db = drizzle({ client: pool });
  const adapter = new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db' });

  @Injectable()
  class Shop {
    constructor(private readonly txHost: TransactionHost) {}

    @Locked('cls', { transaction: true })
    async sell(finish: () => void): Promise<void> {
      await (this.txHost.tx as typeof db).execute(INSERT);
      finish();
    }
  }

  @Module({ providers: [{ provide: 'db', useValue: db }], exports: ['db'] })
  class DatabaseModule {}

  @Module({
    imports: [
      ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ imports: [DatabaseModule], adapter })] }),
      LockModule.forRootAsync({
        inject: [TransactionHost],
        useFactory: (txHost: TransactionHost) => ({ backend: MEMORY_URL, transactions: clsTransactions(txHost) }),
      }),
    ],
    providers: [Shop],
  })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, NEST_OPTIONS);
  await expectAtomic(pool, (finish) => app.get(Shop).sell(finish));
  await app.close();
}
