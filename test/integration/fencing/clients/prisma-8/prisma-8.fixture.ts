import { prismaPool } from 'nestjs-locked/fencing';
import pg from 'pg';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { importTool } from '../../../../support/fencing/open-client.mjs';

// Prisma's first-use check reports that its command line has not signed the database.
allowWarnings(/CONTRACT.SIGNATURE_MISSING/);

// Prisma 8 is installed on demand, so these types declare what the specs use of it.
interface Accounts {
  where(filter: object): Accounts;
  first(): Promise<{ balance: number } | null>;
  create(data: object): Promise<unknown>;
  updateFirst(data: object): Promise<unknown>;
}

export interface Db {
  readonly orm: { readonly public: { readonly Account: Accounts } };
  readonly raw: { sql(text: readonly string[], ...values: unknown[]): { affectedCount(): { build(): object } } };
  execute(plan: object): Promise<unknown>;
  transaction<T>(work: (tx: Db) => PromiseLike<T>, options?: object): Promise<T>;
}

const { postgres, contract } = (await importTool('prisma-8/open-prisma.mjs')) as {
  postgres: (options: object) => Db;
  contract: object;
};

export const createDb = (options: object): Db => postgres({ contract, ...options });

/** Creates a client as the manual does. */
export async function openDb(pool: pg.Pool, options: object = {}): Promise<Db> {
  const db = createDb({ pg: prismaPool(pool), ...options });
  await db.transaction(async () => {});
  return db;
}

export function createPool(connectionString: string, options: pg.PoolConfig = {}): pg.Pool {
  return new pg.Pool({ connectionString, max: 4, connectionTimeoutMillis: 10_000, ...options });
}

export const read = async (db: Db, id: number) => (await db.orm.public.Account.where({ id }).first())?.balance;
export const write = (db: Db, id: number, balance: number) =>
  db.orm.public.Account.where({ id }).updateFirst({ balance });
export const execute = (db: Db, sql: string) =>
  db.execute(
    db.raw
      .sql(Object.assign([sql], { raw: [sql] }))
      .affectedCount()
      .build(),
  );
export const add = (db: Db, id: number) => execute(db, `UPDATE accounts SET balance = balance + 1 WHERE id = ${id}`);
