import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type BetterSqlite3 from 'better-sqlite3';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { currentTransaction, fencedTransaction } from 'nestjs-locked/typeorm';
import { DataSource, type DataSourceOptions, type EntityManager, EntitySchema } from 'typeorm';
import { sqliteDriver } from '../../clients/sqlite-engines.js';
import type { SqlClient, Subject, TestDatabase, Work } from './rule.js';
import { inspectWithSql, operateWithSql, RESET } from './sql.fixture.js';

const Account = new EntitySchema<{ id: number; balance: number }>({
  name: 'Account',
  tableName: 'accounts',
  columns: { id: { type: 'int', primary: true }, balance: { type: 'int' } },
});

function getOptions({ engine, url }: TestDatabase, poolSize: number): DataSourceOptions {
  const file = { type: 'better-sqlite3', database: url, driver: sqliteDriver(), enableWAL: true, timeout: 0 };
  const server = { type: engine, url, poolSize };
  return { ...(engine === 'sqlite' ? file : server), entities: [Account] } as DataSourceOptions;
}

/**
 * Returns TypeORM with `joinRepositories: false`, and with its default.
 *
 * @param createSource Creates the DataSource of another version.
 */
export function typeOrmClients<Database extends TestDatabase>(
  database: Database,
  createSource = (options: DataSourceOptions) => new DataSource(options),
): Subject<SqlClient, Database>[] {
  const withText = operateWithSql((tx, sql) => (tx as EntityManager).query(sql));
  return [false, true].map((joinRepositories) => ({
    name: joinRepositories ? 'TypeORM and joinRepositories' : 'TypeORM',
    database,
    async open(poolSize) {
      const source = await createSource(getOptions(database, poolSize)).initialize();
      const accounts = () => (joinRepositories ? source : currentTransaction()).getRepository(Account);
      const switches = joinRepositories ? {} : { joinRepositories };
      return {
        ...withText,
        module: { options: switches, providers: [{ provide: DataSource, useValue: source }] },
        transact: (held, work, options) => fencedTransaction(source, held, { ...options, ...switches }, work),
        transactUnfenced: (work) => source.transaction(work),
        current: () => currentTransaction(),
        listEndings(end) {
          const callMethod: Work = (tx) => (tx as EntityManager).queryRunner![`${end}Transaction`]();
          return [...withText.listEndings(end), callMethod];
        },
        read: async (id) => (await accounts().findOneByOrFail({ id })).balance,
        write: (id, balance) => accounts().update(id, { balance }),
        writeInjected: (id, balance) => source.getRepository(Account).update(id, { balance }),
        close: () => source.destroy(),
      };
    },
  }));
}

/** Creates a file for the enclosing `describe` block. */
export function useSqliteDatabase() {
  let folder: string;
  let connection: BetterSqlite3.Database;
  const query = async (sql: string) =>
    sql.startsWith('SELECT') ? connection.prepare<[], Record<string, unknown>>(sql).all() : (connection.exec(sql), []);
  const database = { engine: 'sqlite' as const, url: '', ...inspectWithSql(query) };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-rules-'));
    database.url = join(folder, 'bank.db');
    connection = new (sqliteDriver())(database.url);
    connection.exec(`${fenceTableDdl('sqlite')}; CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)`);
  });
  beforeEach(() => query(RESET.join('; ')));
  afterAll(async () => {
    connection.close();
    await rm(folder, { recursive: true });
  });
  return database;
}
