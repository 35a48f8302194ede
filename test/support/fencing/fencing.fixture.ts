import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DataSource, EntitySchema, type DataSourceOptions, type EntityManager } from 'typeorm';
import { fenceTableDdl } from '../../../lib/fencing/index.js';
import { sqliteDriver, type SqliteDriverName } from '../clients/sqlite-engines.js';
import { getDedicatedServer, mayControl, type SqlDatabase, startSqlDatabase } from '../servers/sql-database.js';
import type { SqlServer } from '../servers/sql-server.js';

export { acquireOlderAndNewer, createLocker } from './leases.fixture.js';

export interface Stock {
  id: number;
  sold: number;
  fence: string | number | null;
}

export const Stock = new EntitySchema<Stock>({
  name: 'Stock',
  tableName: 'stock',
  columns: {
    id: { type: 'int', primary: true },
    sold: { type: 'int' },
    fence: { type: 'bigint', nullable: true },
  },
});

const STOCK_DDL = 'CREATE TABLE stock (id int NOT NULL PRIMARY KEY, sold int NOT NULL, fence bigint)';

export type FixtureEngine = 'sqlite' | 'postgres' | 'mariadb';
export const FIXTURE_ENGINES: readonly FixtureEngine[] = ['sqlite', 'postgres', 'mariadb'];

interface StartOptions {
  readonly tables?: boolean;
  /** Settings of the server. */
  readonly config?: Record<string, string>;
  readonly sqliteEngine?: SqliteDriverName;
}

/** A database with an empty fence table and an empty application table. */
export class FencingFixture {
  readonly #opened: DataSource[] = [];

  private constructor(
    readonly engine: FixtureEngine,
    readonly url: string,
    /** Undefined on SQLite. */
    readonly database: SqlDatabase | undefined,
    private readonly remove: () => Promise<void>,
    private readonly sqliteEngine?: SqliteDriverName,
  ) {}

  get server(): SqlServer | undefined {
    return this.database && getDedicatedServer(this.database);
  }

  static async start(
    engine: FixtureEngine,
    { tables = true, sqliteEngine, config }: StartOptions = {},
  ): Promise<FencingFixture> {
    const fixture =
      engine === 'sqlite'
        ? await FencingFixture.#startSqlite(sqliteEngine)
        : await FencingFixture.#startServer(engine, config);
    if (tables) {
      await fixture.createTable(fenceTableDdl(engine), 'nestjs_locked_fences');
      await fixture.createTable(STOCK_DDL, 'stock');
    }
    return fixture;
  }

  static async #startSqlite(sqliteEngine?: SqliteDriverName): Promise<FencingFixture> {
    const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-fenced-'));
    const remove = () => rm(folder, { recursive: true });
    return new FencingFixture('sqlite', join(folder, 'shop.db'), undefined, remove, sqliteEngine);
  }

  static async #startServer(engine: 'postgres' | 'mariadb', config?: StartOptions['config']): Promise<FencingFixture> {
    const options = config || mayControl(engine) ? { config: { max_connections: '120', ...config } } : undefined;
    const database = await startSqlDatabase(engine, options);
    return new FencingFixture(engine, database.url, database, () => database.stop());
  }

  async createTable(ddl: string, table: string): Promise<void> {
    if (this.database) await this.database.createTable(ddl, table);
    else await (await this.open()).query(ddl);
  }

  /** The DataSource options of an application with minimal privileges. */
  options(options: Partial<DataSourceOptions> = {}): DataSourceOptions {
    const driver = sqliteDriver(this.sqliteEngine);
    const file = { type: 'better-sqlite3', database: this.url, driver, enableWAL: true, timeout: 0 };
    const pool = { type: this.engine, url: this.url, poolSize: 40 };
    return { ...(this.database ? pool : file), entities: [Stock], ...options } as DataSourceOptions;
  }

  async open(options: Partial<DataSourceOptions> = {}): Promise<DataSource> {
    const dataSource = await new DataSource(this.options(options)).initialize();
    this.#opened.push(dataSource);
    return dataSource;
  }

  async stop(): Promise<void> {
    for (const dataSource of this.#opened) if (dataSource.isInitialized) await dataSource.destroy();
    await this.remove();
  }
}

let lastId = 0;

/** Inserts a stock row, and returns its ID and a unique lock key. */
export async function createStock(dataSource: DataSource): Promise<{ id: number; key: string }> {
  const id = ++lastId;
  await dataSource.getRepository(Stock).insert({ id, sold: 0 });
  return { id, key: `stock:${id}` };
}

export function sell(id: number): (manager: EntityManager) => Promise<void> {
  return async (manager) => {
    await manager.increment(Stock, { id }, 'sold', 1);
  };
}

export async function readSold(dataSource: DataSource, id: number): Promise<number> {
  return (await dataSource.getRepository(Stock).findOneByOrFail({ id })).sold;
}

/** Reads the fences of all keys with the given prefix, in locking order. */
export async function readFences(
  dataSource: DataSource,
  prefix: string,
): Promise<{ storeKey: string; token: bigint }[]> {
  const rows = await dataSource.query<{ resource: string | Buffer; token: string | number }[]>(
    `SELECT resource, token FROM nestjs_locked_fences WHERE resource LIKE '${prefix}%' ORDER BY resource`,
  );
  return rows.map(({ resource, token }) => ({ storeKey: resource.toString(), token: BigInt(token) }));
}
