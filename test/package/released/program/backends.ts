// The factories of the built-in backends. PostgreSQL and SQLite lock a key. The others only check their options, because
// a backend does not connect before its first use.
import { equal, match, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { Client } from 'cassandra-driver';
import { MongoClient } from 'mongodb';
import mongoose from 'mongoose';
import { createPool } from 'mysql2/promise';
import { cassandra, lockTableCql } from 'nestjs-locked/cassandra';
import { type LockBackend, Locker } from 'nestjs-locked/core';
import { mongodb } from 'nestjs-locked/mongodb';
import { lockTableDdl, markTableDdl, mysql } from 'nestjs-locked/mysql';
import { postgres } from 'nestjs-locked/postgres';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { sqlite } from 'nestjs-locked/sqlite';
import { typeorm } from 'nestjs-locked/typeorm';
import { zookeeper } from 'nestjs-locked/zookeeper';
import { Pool } from 'pg';
import { createClient } from 'redis';
import { DataSource } from 'typeorm';
import { FOLDER, poll, POSTGRES_URL } from './support.js';

export async function useBackends(): Promise<void> {
  await usePostgres();
  await useOnWarning();
  await expectToLock(sqlite({ file: join(FOLDER, 'locks.db'), synchronous: 'full' }));
  await useOtherFactories();

  ok(lockTableDdl('mysql').includes('nestjs_locked'));
  ok(markTableDdl('mariadb').includes('nestjs_locked_marks'));
  ok(lockTableCql('shop').includes('nestjs_locked'));
}

async function expectToLock(backend: LockBackend): Promise<void> {
  const locks = new Locker(backend, { operationTimeout: '10s' });
  equal(await locks.using('backend', () => 'done'), 'done');
  await locks.close();
}

async function usePostgres(): Promise<void> {
  const url = POSTGRES_URL;
  const pool = new Pool({ connectionString: url });
  await pool.query('CREATE SCHEMA "1-shop"');

  await expectToLock(postgres({ pool }));
  await expectToLock(
    postgres({ url, schema: '1-shop', table: 'locks', createTable: true, poolSize: 4, listen: false }),
  );
  equal((await pool.query('SELECT * FROM "1-shop".locks')).rowCount, 1);
  await expectToLock(postgres({ url }));
  await expectToLock(typeorm({ dataSource: new DataSource({ type: 'postgres', url }) }));
  await pool.end();
}

async function useOnWarning(): Promise<void> {
  const listen = new URL('/no_such_database', POSTGRES_URL).href;
  const dataSource = new DataSource({ type: 'postgres', url: POSTGRES_URL });
  const factories = [
    (onWarning: (message: string) => void) => postgres({ url: POSTGRES_URL, listen, onWarning }),
    (onWarning: (message: string) => void) => typeorm({ dataSource, listen, onWarning }),
  ];

  for (const createBackend of factories) {
    const messages: string[] = [];
    const onWarning = (message: string): void => void messages.push(message);
    const locks = new Locker(createBackend(onWarning));
    const holder = new Locker(postgres({ url: POSTGRES_URL }));

    // A backend starts to listen when a caller waits.
    const lease = await holder.acquire('warning');
    const waiting = locks.using('warning', { wait: '1m' }, () => undefined);
    match(await poll('the warning', () => messages[0]), /listen/);
    await lease.release();
    await waiting;
    await Promise.all([locks.close(), holder.close()]);
  }
}

async function useOtherFactories(): Promise<void> {
  const onWarning = (): void => undefined;
  const mysqlUrl = 'mysql://shop:password@127.0.0.1:1/shop';
  const mysqlPool = createPool(mysqlUrl);
  const url = 'redis://127.0.0.1:1';
  const mongodbUrl = 'mongodb://127.0.0.1:1/shop';

  const backends: LockBackend[] = [
    mysql({ url: mysqlUrl, table: 'locks', createTable: true, listen: false, onWarning }),
    mysql({ url: 'mysql://shop:token@localhost:1/shop?sslmode=verify-full&enableCleartextPlugin=true' }),
    mysql({ pool: mysqlPool }),
    redis({ url, prefix: 'mutex:', foreignRetry: '10ms', minReplicas: 1, onWarning }),
    redis({ url, prefix: '', compat: 'redlock' }),
    redis({ url, keyOf: (key) => `lock4j:${key}` }),
    redis({ connection: { host: '127.0.0.1', port: 1 } }),
    redis({ client: createClient({ url }) }),
    redisQuorum([{ url }, { url: 'redis://127.0.0.1:2' }, { url: 'redis://127.0.0.1:3' }], { onWarning }),
    zookeeper({ url: 'zookeeper://127.0.0.1:1/shop', session: '10s', onWarning }),
    zookeeper({ url: 'zookeeper://127.0.0.1:1', pathOf: (key) => `/shop/${key}`, recipe: 'read-write-lock' }),
    mongodb({ url: mongodbUrl, database: 'locks', collection: 'shop_locks', idleTtl: '1h' }),
    mongodb({ client: new MongoClient(mongodbUrl) }),
    mongodb({ connection: mongoose.createConnection() }),
    cassandra({ url: 'cassandra://127.0.0.1:1/shop', localDataCenter: 'dc1', createTable: true }),
    cassandra({ client: new Client({ contactPoints: ['127.0.0.1:1'], localDataCenter: 'dc1' }), keyspace: 'shop' }),
  ];
  for (const backend of backends) await new Locker(backend).close();
  await mysqlPool.end();
}
