import { setTimeout as sleep } from 'node:timers/promises';
import mysql2 from 'mysql2';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { mysql } from '../../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { lockTableDdl, markTableDdl, typeorm, type TypeOrmOptions } from '../../../lib/backends/typeorm/index.js';
import type { Locker } from '../../../lib/core/index.js';
import type { LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { createMysql2PoolOpener } from '../../../lib/backends/sql/mysql/mysql2.driver.js';
import { createPgPoolOpener } from '../../../lib/backends/sql/postgres/pg.driver.js';
import { createServerDialect } from '../../../lib/backends/sql/config/server.options.js';
import { parseServerUrl } from '../../../lib/backends/sql/config/sql.url.js';
import type { BackendFixture } from '../../../lib/testing/index.js';
import { pollUntil } from '../timing/ask-until.js';
import type { SqlOptions } from '../servers/sql-engines.js';
import { SqlServer } from '../servers/sql-server.js';
import { type SqlPool, createSqlPool } from '../clients/with-sql.js';
import { ServerFixture } from './stage.js';

export type Engine = 'postgres' | 'mariadb';

/** Creates the lock table and the marks table, as a migration would. */
export async function createLockTables(server: SqlServer, table = 'nestjs_locked'): Promise<void> {
  await server.createTable(lockTableDdl(server.engine, table), table);
  await server.createTable(markTableDdl(server.engine, table), `${table}_marks`);
}

/** A dedicated SQL server with the lock tables, and an admin pool for inspecting the stored state. */
export class SqlFixture extends ServerFixture {
  readonly #admin: SqlPool;
  #tables = 0;

  private constructor(readonly server: SqlServer) {
    super(server.url);
    this.#admin = createSqlPool(server.adminUrl);
  }

  static async start(engine: Engine, options?: SqlOptions): Promise<SqlFixture> {
    const fixture = new SqlFixture(await SqlServer.start(engine, options));
    await createLockTables(fixture.server);
    return fixture;
  }

  locker(target: string | TypeOrmOptions = this.server.url): Locker {
    return this.createLocker(typeorm(typeof target === 'string' ? { url: target } : target));
  }

  sql(statement: string, values?: unknown[]): Promise<Record<string, unknown>[]> {
    return this.#admin.query(statement, values);
  }

  async row(key: string): Promise<Record<string, unknown>> {
    return (await this.sql(`SELECT * FROM nestjs_locked WHERE name = '${key}'`))[0] ?? {};
  }

  /** Returns the first token of the current hold. */
  async getToken(key: string): Promise<bigint> {
    return BigInt(((await this.row(key))['first_token'] ?? 0) as string | number);
  }

  /** Resolves when the key has a waiter. */
  untilHasWaiter(key: string): Promise<void> {
    return pollUntil(`${key} has a waiter`, () => this.hasWaiter(key));
  }

  /** Returns the entries in the `owner` column of an exclusive lock: the holder first, then the queue. */
  async ownerEntries(key: string): Promise<readonly string[]> {
    const { owner } = (await this.row(key)) as { readonly owner?: string | null };
    return (owner ?? '').split('|').slice(0, -1);
  }

  /** Resolves when exactly `count` waiters are queued for the key. */
  untilQueued(key: string, count: number): Promise<void> {
    return pollUntil(
      `${String(count)} waiters are queued for ${key}`,
      async () => (await this.ownerEntries(key)).length === count + 1,
    );
  }

  /** Checks whether the key has a queue entry or an unexpired wait marker. */
  async hasWaiter(key: string): Promise<boolean> {
    const { owner, wanted_until: wantedUntil } = await this.row(key);
    return /\|./.test(String(owner)) || Number(wantedUntil) > Date.now();
  }

  /** Counts the keys whose row has an expiry time: held keys, and keys that stay locked after their release. */
  countHeld(): Promise<number> {
    return this.count('expires_at > 0');
  }

  async count(where: string, table = 'nestjs_locked'): Promise<number> {
    const [row] = await this.sql(`SELECT count(*) AS n FROM ${table} WHERE ${where}`);
    return Number(row?.['n']);
  }

  /**
   * Simulates a long idle period: waits until the clock has passed every token, ages all free rows by two days, and
   * purges.
   */
  async purgeAsIfIdle(name: string): Promise<void> {
    const [row] = await this.sql(`SELECT max(last_token) / 1000 AS ms FROM ${name}`);
    await sleep(Math.max(0, Number(row?.['ms']) + 1 - Date.now()));
    await this.sql(`UPDATE ${name} SET last_token = last_token - 172800000000 WHERE expires_at = 0`);
    const table = await this.table(`${this.server.url}?table=${name}`);
    for (let after: string | undefined = ''; after !== undefined;) after = await table.purge(after);
    await table.close();
  }

  /** Opens the table layer directly, to run its statements without the backend's logic. */
  table(url = this.server.url): Promise<LockTable> {
    const parsed = parseServerUrl(url);
    if (!parsed) throw new Error('Expected the URL of a PostgreSQL or MariaDB server.');
    const { engine, driverOptions, backendOptions } = parsed;
    const server =
      engine === 'postgres'
        ? { engine, openPool: createPgPoolOpener(pg, driverOptions) }
        : { engine, openPool: createMysql2PoolOpener(mysql2, driverOptions) };
    return createServerDialect(server, backendOptions).open();
  }

  /**
   * Creates the fixture for one rule of `describeLockBackend`, with its own table and the least-privileged user.
   * Successive `open()` calls rotate between a URL, an application's pool and a TypeORM data source. All three must
   * behave as one backend.
   */
  async createConformanceFixture(): Promise<BackendFixture> {
    const { engine, url } = this.server;
    const table = `locks_${this.#tables++}`;
    await createLockTables(this.server, table);
    const factories = [
      () => (engine === 'postgres' ? postgres({ url, table }) : mysql({ url, table })),
      () =>
        engine === 'postgres'
          ? postgres({ pool: new pg.Pool({ connectionString: url }), table })
          : mysql({ pool: mysql2.createPool(url), table }),
      () => typeorm({ dataSource: new DataSource({ type: engine, url }), table }),
    ];
    let opened = 0;
    return {
      open: () => factories[opened++ % factories.length]!(),
      close: () => Promise.resolve(),
      residue: () => this.count('owner IS NOT NULL', table),
      purge: () => this.purgeAsIfIdle(table),
    };
  }

  /** Deletes all lock rows. */
  async clear(): Promise<void> {
    await this.sql('DELETE FROM nestjs_locked');
  }

  async stop(): Promise<void> {
    await this.closeClients();
    await this.#admin.end();
    await this.server.stop();
  }
}
