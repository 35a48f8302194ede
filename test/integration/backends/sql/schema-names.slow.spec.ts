import { Injectable } from '@nestjs/common';
import { Client } from 'pg';
import { DataSource } from 'typeorm';
import { Locked } from 'nestjs-locked';
import { type LockBackend, Locker } from 'nestjs-locked/core';
import { guard, resetFence } from 'nestjs-locked/fencing';
import { postgres } from 'nestjs-locked/postgres';
import {
  CreateFences1767225600001,
  CreateLocks1767225600000,
  CreateLockTables1767225600003,
  CreateMarks1767225600002,
  fencedTransaction,
  typeorm,
} from 'nestjs-locked/typeorm';
import { boot } from '../../../support/nest/application.js';
import { type SqlDatabase, startSqlDatabase } from '../../../support/servers/sql-database.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const TABLES = ['nestjs_locked', 'nestjs_locked_fences', 'nestjs_locked_marks'];

@Injectable()
class Shop {
  @Locked('sell', { transaction: true })
  sell(): Promise<string> {
    return Promise.resolve('sold');
  }
}

let database: SqlDatabase;
let client: Client;
const lockers: Locker[] = [];

beforeAll(async () => {
  database = await startSqlDatabase('postgres');
  client = new Client(database.adminUrl);
  await client.connect();
}, 120_000);

afterAll(async () => {
  await client.end();
  await database.stop();
});

function open(backend: LockBackend): Locker {
  const locker = new Locker(backend);
  lockers.push(locker);
  return locker;
}

async function listTables(): Promise<string[]> {
  const { rows } = await client.query<{ name: string }>(
    `SELECT schemaname || '.' || tablename AS name FROM pg_tables WHERE tablename LIKE 'nestjs%' ORDER BY tablename`,
  );
  return rows.map(({ name }) => name);
}

// Without quotes, `2024--EU` would be a number and a comment.
describe.each(['Shop', 'order-service', '2024--EU', ''])('the PostgreSQL schema %p', (schema) => {
  const actualSchema = schema || 'public';
  let url: string;
  let dataSource: DataSource;

  beforeEach(async () => {
    await client.query(`CREATE SCHEMA IF NOT EXISTS "${actualSchema}"`);
    url = `${database.adminUrl}?schema=${schema}`;
    const migrations = [CreateLockTables1767225600003];
    dataSource = await new DataSource({ type: 'postgres', url: database.adminUrl, schema, migrations }).initialize();
  });

  afterEach(async () => {
    await Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 })));
    await dataSource.destroy();
    await client.query(`DROP SCHEMA "${actualSchema}" CASCADE`);
  });

  it('gets its tables from the migrations, which also drop them', async () => {
    const migrations = [
      new CreateLocks1767225600000(),
      new CreateFences1767225600001(),
      new CreateMarks1767225600002(),
    ];
    const runner = dataSource.createQueryRunner();

    for (const migration of migrations) await migration.up(runner);
    expect(await listTables()).toEqual(TABLES.map((table) => `${actualSchema}.${table}`));

    for (const migration of migrations) await migration.down(runner);
    expect(await listTables()).toEqual([]);
  });

  it('stores the token of `transaction: true` in a strict application', async () => {
    await dataSource.runMigrations();
    const providers = [{ provide: DataSource, useValue: dataSource }, Shop];
    const app = await boot({ providers }, { backend: typeorm({ dataSource }), strict: true });
    try {
      expect(await app.get(Shop).sell()).toBe('sold');
    } finally {
      await app.close();
    }

    const { rows } = await client.query(`SELECT resource FROM "${actualSchema}".nestjs_locked_fences`);
    expect(rows).toEqual([{ resource: 'sell' }]);
  });

  it('rejects a stale token in guard(), until resetFence()', async () => {
    await dataSource.runMigrations();
    const lease = await open(postgres({ url })).acquire('order');
    await fencedTransaction(dataSource, lease, () => Promise.resolve());
    await client.query(`UPDATE "${actualSchema}".nestjs_locked_fences SET token = token + 1`);
    const options = { engine: 'postgres', schema } as const;
    const execute = async (sql: string, params: string[]) => (await client.query(sql, params)).rowCount;

    await client.query('BEGIN');
    try {
      await expect(guard(lease, execute, options)).rejects.toMatchObject({ name: 'StaleTokenError' });
      await resetFence('order', lease.backend, execute, options);
      await guard(lease, execute, options);
    } finally {
      await client.query('ROLLBACK');
      await lease.release();
    }
  });

  it('has the same locks however it is set, and an empty option does not replace it', async () => {
    const lease = await open(postgres({ url: database.adminUrl, schema, createTable: true })).acquire('order');
    const rivals = [
      postgres({ url }),
      postgres({ url, schema: '' }),
      typeorm({ dataSource }),
      typeorm({ dataSource, schema: '' }),
    ];

    for (const rival of rivals) {
      await expect(open(rival).acquire('order', { wait: 0 })).rejects.toMatchObject({ name: 'LockBusyError' });
    }
    await lease.release();
  });

  it('notifies a waiter on the channel that is named after the table alone', async () => {
    await dataSource.runMigrations();
    const lease = await open(postgres({ url })).acquire('order');
    // This lease is too short for the queue, so the waiter depends on the shared channel.
    const waiting = open(postgres({ url })).using('order', { lease: 2_500, wait: 20_000 }, () => 'granted');
    await pollUntil('the waiter is listening', async () => {
      const listeners = await client.query(
        `SELECT FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'LISTEN "nestjs_locked";%'`,
      );
      const wanted = await client.query(`SELECT FROM "${actualSchema}".nestjs_locked WHERE wanted_until > 0`);
      return listeners.rowCount === 1 && wanted.rowCount === 1;
    });
    await client.query('LISTEN nestjs_locked');
    const notified = new Promise((resolve) => client.once('notification', resolve));

    await lease.release();
    expect(await notified).toMatchObject({ channel: 'nestjs_locked' });
    expect(await waiting).toBe('granted');
    await client.query('UNLISTEN *');
  });

  it('appears in the error for a missing table', async () => {
    const prefix = schema ? `${schema}.` : '';
    await expect(open(postgres({ url })).ping()).rejects.toThrow(`The lock table \`${prefix}nestjs_locked\` does not`);

    const fenced = open(postgres({ url, createTable: true })).using('order', (lease) =>
      fencedTransaction(dataSource, lease, () => Promise.resolve()),
    );
    await expect(fenced).rejects.toThrow(`The fence table \`${prefix}nestjs_locked_fences\` does not`);
  });
});
