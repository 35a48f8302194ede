import { fenceTableDdl } from '../../../lib/fencing/index.js';
import { type Query, withSql } from '../clients/with-sql.js';
import { startMysql } from '../servers/mysql-server.js';
import { startSqlDatabase } from '../servers/sql-database.js';
import { isSelected, type VersionName } from '../versions.js';
import { halfInQuickRun } from '../rounds.js';
import { CLIENT_NAMES } from './open-client.mjs';

type Engine = 'postgres' | 'mariadb' | 'mysql';

export const ENGINES: readonly Engine[] = (['postgres', 'mariadb', 'mysql'] as const).filter(isSelected);

/** For the specs about MySQL's protocol. They keep MariaDB in a run that selects only PostgreSQL. */
export const MYSQL_ENGINES: readonly Engine[] = isSelected('mysql')
  ? ENGINES.filter((engine) => engine !== 'postgres')
  : ['mariadb'];

/** The clients that a run has only if it selects their version. */
const CLIENT_VERSIONS: Partial<Record<string, VersionName>> = {
  MikroORM: 'mikro-orm-7',
  'MikroORM 6': 'mikro-orm-6',
  Prisma: 'prisma-7',
  'Prisma and nestjs-cls': 'prisma-7',
  'Prisma 6': 'prisma-6',
};
const ONLY_ON_POSTGRES = ['Drizzle and postgres.js', 'Prisma 6'];

export function listClients(engine: Engine): string[] {
  return CLIENT_NAMES.filter((name) => {
    const version = CLIENT_VERSIONS[name];
    if (version !== undefined && !isSelected(version)) return false;
    return engine === 'postgres' || !ONLY_ON_POSTGRES.includes(name);
  });
}

/**
 * Returns the clients that a long spec runs on a database. A quick run with several databases gives half of the clients to
 * PostgreSQL and half to the others. A client that needs PostgreSQL stays there.
 */
export function divideClients(engine: Engine, list: (engine: Engine) => readonly string[]): string[] {
  const isDivided = ENGINES.includes('postgres') && ENGINES.length > 1;
  const portable = list('mariadb').filter((name) => list('postgres').includes(name));
  const share = isDivided ? halfInQuickRun(engine === 'postgres' ? 0 : 1, portable) : portable;
  return list(engine).filter((name) => share.includes(name) || !portable.includes(name));
}

/** The clients whose queries join, for the accounting test and the differential test. */
export function listJoinedClients(engine: Engine): string[] {
  const names = listClients(engine).filter(
    (name) => name === 'Prisma' || (name === 'Drizzle' && engine === 'postgres'),
  );
  return names.map((name) => `${name} with joined queries`);
}

const OTHER_DRIVERS: Record<Engine, string[]> = {
  postgres: ['Kysely and postgres.js'],
  mariadb: ['Knex and mariadb', 'Sequelize and mariadb'],
  mysql: [],
};

/** The clients on other drivers than their usual one, for the accounting test and the differential test. */
export function listOtherDrivers(engine: Engine): string[] {
  return isSelected('other-drivers') ? OTHER_DRIVERS[engine] : [];
}

/** Starts a database with the tables of `useBank()`, all empty. */
export async function startBank(engine: Engine, otherTables: Readonly<Record<string, string>>) {
  const tables = {
    nestjs_locked_fences: fenceTableDdl(engine),
    accounts: 'CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)',
    ...otherTables,
  };
  if (engine === 'mysql') {
    const server = await startMysql();
    for (const ddl of Object.values(tables)) await withSql(server.url, (query) => query(ddl));
    return { url: server.url, adminUrl: server.url, stop: () => server.stop() };
  }
  const server = await startSqlDatabase(engine);
  for (const [table, ddl] of Object.entries(tables)) await server.createTable(ddl, table);
  return { url: server.url.replace('mariadb:', 'mysql:'), adminUrl: server.adminUrl, stop: () => server.stop() };
}

/**
 * Gives each test of the enclosing `describe` block three accounts with a balance of 100, and an empty fence table.
 *
 * @param otherTables The DDL of further tables, by name. They start empty too.
 */
export function useBank(engine: Engine, otherTables: Readonly<Record<string, string>> = {}) {
  let stop: () => Promise<void>;
  const bank = {
    /** Except on MySQL, the URL of a user with minimal privileges. */
    url: '',
    adminUrl: '',
    query: (sql: string): ReturnType<Query> => withSql(bank.adminUrl, (query) => query(sql)),
    balances: async () => (await bank.query('SELECT balance FROM accounts ORDER BY id')).map((row) => row['balance']),
  };

  beforeAll(async () => {
    ({ url: bank.url, adminUrl: bank.adminUrl, stop } = await startBank(engine, otherTables));
  }, 600_000);

  beforeEach(() =>
    withSql(bank.adminUrl, async (query) => {
      for (const table of ['nestjs_locked_fences', 'accounts', ...Object.keys(otherTables)])
        await query(`DELETE FROM ${table}`);
      await query('INSERT INTO accounts VALUES (1, 100), (2, 100), (3, 100)');
    }),
  );

  afterAll(() => stop());

  return bank;
}
