import { jest } from '@jest/globals';
import { fenceTableDdl } from '../../../lib/fencing/index.js';
import { installNode } from '../../../scripts/support/other-node.mjs';
import { type Query, withSql } from '../clients/with-sql.js';
import { runNode } from '../processes/run-node.js';
import { isSelected } from '../versions.js';
import { startMysql } from '../servers/mysql-server.js';
import { startSqlDatabase } from '../servers/sql-database.js';
import { CLIENT_NAMES } from './open-client.mjs';

type Engine = 'postgres' | 'mariadb' | 'mysql';

const HAS_PRISMA = isSelected('prisma-7');

export const ENGINES: readonly Engine[] = (['postgres', 'mariadb', 'mysql'] as const).filter(isSelected);

export function listClients(engine: Engine): string[] {
  return CLIENT_NAMES.filter(
    (name) => (HAS_PRISMA || !name.includes('Prisma')) && (engine === 'postgres' || !name.includes('postgres.js')),
  );
}

/** Both forms of `joinTransactions()`, for the accounting test and the differential test. */
export function listJoinedClients(engine: Engine): string[] {
  const names = listClients(engine).filter(
    (name) => name === 'Prisma' || (name === 'Drizzle' && engine === 'postgres'),
  );
  return names.map((name) => `${name} with joinTransactions`);
}

/** Other versions and drivers for the full run, and their folders in `tools/`. */
export const VARIANTS: Record<Engine, [client: string, folder: string][]> = {
  postgres: [
    ['MikroORM 7', 'clients'],
    ['Kysely and postgres.js', 'clients'],
    ['Prisma 6', 'prisma-6'],
  ],
  mariadb: [
    ['MikroORM 7', 'clients'],
    ['Knex and mariadb', 'clients'],
    ['Sequelize and mariadb', 'clients'],
  ],
  mysql: [['MikroORM 7', 'clients']],
};

/** Installs a folder of `tools/`. */
export async function installClient(folder: string): Promise<void> {
  const env = { ...process.env, NODE_OPTIONS: '' };
  const { code, output } = await runNode(['scripts/install-client.mjs', folder], { env });
  if (code !== 0) throw new Error(output);
}

/** Installs the folder, and returns the executable of a Node version that all of its packages support. */
export async function installForChild(folder: string): Promise<string> {
  await installClient(folder);
  return Number.parseInt(process.versions.node) >= 24 ? process.execPath : await installNode(24);
}

/** nestjs-cls calls `require()` on the ES modules of NestJS, which Jest supports only from Node 24.9. */
export async function allowRequireOfNest(): Promise<void> {
  const internals = ['errors/exceptions/unknown-dependencies.exception', 'injector/injector'];
  for (const name of ['@nestjs/common', '@nestjs/core', ...internals.map((path) => `@nestjs/core/${path}`)]) {
    const module: unknown = await import(name);
    jest.doMock(name, () => module);
  }
}

/** Starts a database with the tables of `useBank()`, all empty. */
export async function startBank(engine: Engine, otherTables: Readonly<Record<string, string>>) {
  const tables = {
    nestjs_locked_fences: fenceTableDdl(engine),
    accounts: 'CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)',
    ...otherTables,
  };
  await allowRequireOfNest();
  if (HAS_PRISMA) await installClient('prisma');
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
