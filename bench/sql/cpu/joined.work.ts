import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import { Kysely, PostgresDialect } from 'kysely';
import { Locker } from 'nestjs-locked/core';
import * as fencing from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import pg from 'pg';
import { withSql } from '../../../test/support/clients/with-sql.js';
import type { Metrics } from '../../support/benchmark.js';
import { median } from '../../support/statistics.js';

export type ClientName = 'pg' | 'Drizzle' | 'Kysely' | 'Prisma';

interface Options {
  readonly url: string;
  readonly ms: number;
  readonly client: ClientName;
  /** The folder of the repository. */
  readonly root: string;
}

interface Reader {
  read(): PromiseLike<unknown>;
  close?(): Promise<void>;
}

interface PrismaTools {
  openPrisma(
    url: string,
    poolSize: number,
    extend: unknown,
  ): Promise<{ account: { findUnique(args: object): Promise<unknown> }; $disconnect(): Promise<void> }>;
}

const READS_PER_TURN = 50;
const WARM_UP_TURNS = 60;
const accounts = pgTable('accounts', { id: integer(), balance: integer() });

async function openReader(
  { url, client, root }: Options,
  shared: pg.Pool,
  wrap: typeof fencing.joinTransactions,
): Promise<Reader> {
  if (client === 'Prisma') {
    const tools = (await import(pathToFileURL(join(root, 'tools/prisma/open-prisma.mjs')).href)) as PrismaTools;
    const prisma = await tools.openPrisma(url, 1, wrap);
    return { read: () => prisma.account.findUnique({ where: { id: 1 } }), close: () => prisma.$disconnect() };
  }
  const pool = wrap(shared);
  const db = drizzle(pool);
  const kysely = new Kysely<{ accounts: { id: number } }>({ dialect: new PostgresDialect({ pool }) });
  const reads = {
    pg: () => pool.query('SELECT * FROM accounts WHERE id = $1', [1]),
    Drizzle: () => db.select().from(accounts).where(eq(accounts.id, 1)),
    Kysely: () => kysely.selectFrom('accounts').selectAll().where('id', '=', 1).execute(),
  };
  return { read: reads[client] };
}

/** Returns the CPU time of one read, in µs. */
async function takeTurn(reader: Reader): Promise<number> {
  const before = process.cpuUsage();
  for (let i = 0; i < READS_PER_TURN; i++) await reader.read();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / READS_PER_TURN;
}

export async function compareReads(options: Options): Promise<Metrics> {
  await withSql(options.url, (query) => query('CREATE TABLE accounts AS SELECT 1 AS id, 100 AS balance'));
  // The first lock turns on the tracking of async contexts, as in any application with this package.
  const locks = new Locker(memory());
  await locks.using('key', () => Promise.resolve());
  // With a connection each, the placement of their server processes would bias the ratio.
  const pool = new pg.Pool({ connectionString: options.url });
  const plain = await openReader(options, pool, (client) => client);
  const joined = await openReader(options, pool, fencing.joinTransactions);
  for (let i = 0; i < WARM_UP_TURNS; i++) for (const reader of [plain, joined]) await takeTurn(reader);

  const turns: { readonly plain: number; readonly joined: number }[] = [];
  for (const end = performance.now() + options.ms; performance.now() < end;) {
    turns.push({ plain: await takeTurn(plain), joined: await takeTurn(joined) });
    turns.push({ joined: await takeTurn(joined), plain: await takeTurn(plain) });
  }
  await Promise.all([locks.close(), pool.end(), plain.close?.(), joined.close?.()]);
  return {
    'joined, % of plain': 100 * median(turns.map((turn) => turn.joined / turn.plain)),
    'plain CPU µs': median(turns.map((turn) => turn.plain)),
  };
}
