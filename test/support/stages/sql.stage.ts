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
import { askUntil } from '../timing/ask-until.js';
import type { SqlOptions } from '../servers/sql-engines.js';
import { SqlServer } from '../servers/sql-server.js';
import { type SqlPool, sqlPool } from '../clients/with-sql.js';
import { Stage } from './stage.js';

export type Engine = 'postgres' | 'mariadb';

/** The lock table and the table of marks, as a migration makes them. */
export async function createLockTables(server: SqlServer, table = 'nestjs_locked'): Promise<void> {
  await server.createTable(lockTableDdl(server.engine, table), table);
  await server.createTable(markTableDdl(server.engine, table), `${table}_marks`);
}

/** A database server of one spec's own with the lock table in it, and a look behind the backends' back. */
export class SqlStage extends Stage {
  readonly #admin: SqlPool;
  #tables = 0;

  private constructor(readonly server: SqlServer) {
    super(server.url);
    this.#admin = sqlPool(server.adminUrl);
  }

  static async start(engine: Engine, options?: SqlOptions): Promise<SqlStage> {
    const stage = new SqlStage(await SqlServer.start(engine, options));
    await createLockTables(stage.server);
    return stage;
  }

  locker(to: string | TypeOrmOptions = this.server.url): Locker {
    return this.lockerOn(typeorm(typeof to === 'string' ? { url: to } : to));
  }

  sql(statement: string, values?: unknown[]): Promise<Record<string, unknown>[]> {
    return this.#admin.query(statement, values);
  }

  async row(key: string): Promise<Record<string, unknown>> {
    return (await this.sql(`SELECT * FROM nestjs_locked WHERE name = '${key}'`))[0] ?? {};
  }

  /** The first token of the present hold. */
  async tokenOf(key: string): Promise<bigint> {
    return BigInt(((await this.row(key))['first_token'] ?? 0) as string | number);
  }

  /** Settles when somebody waits. */
  untilAwaited(key: string): Promise<void> {
    return askUntil(`somebody waits for ${key}`, () => this.isAwaited(key));
  }

  /** The names in the row of an exclusive lock: the holder, then the queue. */
  async names(key: string): Promise<readonly string[]> {
    const { owner } = (await this.row(key)) as { readonly owner?: string | null };
    return (owner ?? '').split('|').slice(0, -1);
  }

  /** Settles when exactly `count` waiters are in the queue of the key. */
  untilQueued(key: string, count: number): Promise<void> {
    return askUntil(`${String(count)} wait for ${key}`, async () => (await this.names(key)).length === count + 1);
  }

  /** Whether somebody has a place in the queue, or has left word. */
  async isAwaited(key: string): Promise<boolean> {
    const { owner, wanted_until: wantedUntil } = await this.row(key);
    return /\|./.test(String(owner)) || Number(wantedUntil) > Date.now();
  }

  /** Keys that somebody holds, or that are kept. */
  held(): Promise<number> {
    return this.count('expires_at > 0');
  }

  async count(where: string, table = 'nestjs_locked'): Promise<number> {
    const [row] = await this.sql(`SELECT count(*) AS n FROM ${table} WHERE ${where}`);
    return Number(row?.['n']);
  }

  /** A day passes: the clock is behind no token any more, every free row looks old, and the janitor comes. */
  async purgeAsIfIdle(name: string): Promise<void> {
    const [row] = await this.sql(`SELECT max(last_token) / 1000 AS ms FROM ${name}`);
    await sleep(Math.max(0, Number(row?.['ms']) + 1 - Date.now()));
    await this.sql(`UPDATE ${name} SET last_token = last_token - 172800000000 WHERE expires_at = 0`);
    const table = await this.table(`${this.server.url}?table=${name}`);
    for (let after: string | undefined = ''; after !== undefined;) after = await table.purge(after);
    await table.close();
  }

  /** Below the backend: the statements, without its policy. */
  table(url = this.server.url): Promise<LockTable> {
    const read = parseServerUrl(url);
    if (!read) throw new Error('no URL of a server');
    const { engine, driverOptions: way, backendOptions: own } = read;
    const server =
      engine === 'postgres'
        ? { engine, openPool: createPgPoolOpener(pg, way) }
        : { engine, openPool: createMysql2PoolOpener(mysql2, way) };
    return createServerDialect(server, own).open();
  }

  /**
   * For one rule of `describeLockBackend`: a table that no other one uses, reached with the least rights, and by each way in its
   * turn: by the driver itself, as the application's pool says, and by TypeORM. They must be one store.
   */
  async fixture(): Promise<BackendFixture> {
    const { engine, url } = this.server;
    const table = `locks_${this.#tables++}`;
    await createLockTables(this.server, table);
    const ways = [
      () => (engine === 'postgres' ? postgres({ url, table }) : mysql({ url, table })),
      () =>
        engine === 'postgres'
          ? postgres({ pool: new pg.Pool({ connectionString: url }), table })
          : mysql({ pool: mysql2.createPool(url), table }),
      () => typeorm({ dataSource: new DataSource({ type: engine, url }), table }),
    ];
    let opened = 0;
    return {
      open: () => ways[opened++ % ways.length]!(),
      close: () => Promise.resolve(),
      residue: () => this.count('owner IS NOT NULL', table),
      purge: () => this.purgeAsIfIdle(table),
    };
  }

  /** Forgets every key. */
  async clear(): Promise<void> {
    await this.sql('DELETE FROM nestjs_locked');
  }

  async stop(): Promise<void> {
    await this.endAll();
    await this.#admin.end();
    await this.server.stop();
  }
}
