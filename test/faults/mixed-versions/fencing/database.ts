import { createPool, type Pool as MysqlPool } from 'mysql2/promise';
import { Pool as PgPool } from 'pg';
import { DataSource } from 'typeorm';
import { fenceTableDdl } from '../../../../lib/fencing/index.js';
import { createSqlPool, type SqlPool } from '../../../support/clients/with-sql.js';
import type { SqlEngine } from '../../../support/servers/sql-engines.js';
import { type SqlServer, startSqlServer } from '../../../support/servers/sql-server.js';

const COUNT_LOCK_WAITS = {
  postgres: 'SELECT count(*) AS n FROM pg_locks WHERE NOT granted',
  mariadb: `SELECT variable_value AS n FROM information_schema.global_status
    WHERE variable_name = 'INNODB_ROW_LOCK_CURRENT_WAITS'`,
};

/** The clients of an application, with their default settings, including the character set. */
export interface Clients {
  readonly engine: SqlEngine;
  readonly dataSource: DataSource;
  readonly pool: PgPool | MysqlPool;
}

/** A server with the fence table, and a table in which each fenced transaction records its write. */
export class Database {
  readonly #admin: SqlPool;
  readonly #clients: Clients[] = [];

  private constructor(private readonly server: SqlServer) {
    this.#admin = createSqlPool(server.adminUrl);
  }

  static async start(engine: SqlEngine): Promise<Database> {
    const server = await startSqlServer(engine);
    await server.createTable(fenceTableDdl(engine), 'nestjs_locked_fences');
    await server.createTable('CREATE TABLE writes (name varchar(32) NOT NULL)', 'writes');
    return new Database(server);
  }

  async connect(): Promise<Clients> {
    const { engine, url } = this.server;
    const dataSource = await new DataSource({ type: engine, url }).initialize();
    const pool = engine === 'postgres' ? new PgPool({ connectionString: url }) : createPool(url);
    this.#clients.push({ engine, dataSource, pool });
    return { engine, dataSource, pool };
  }

  /** Returns the sorted names of the committed writes, and deletes them. */
  async takeWrites(): Promise<unknown[]> {
    const rows = await this.#admin.query('DELETE FROM writes RETURNING name');
    return rows.map(({ name }) => name).sort();
  }

  /** Whether a statement is waiting for a lock of another transaction. */
  async hasLockWait(): Promise<boolean> {
    const [row] = await this.#admin.query(COUNT_LOCK_WAITS[this.server.engine]);
    return Number(row?.['n']) > 0;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.flatMap(({ dataSource, pool }) => [dataSource.destroy(), pool.end()]));
    await this.#admin.end();
    await this.server.stop();
  }
}
