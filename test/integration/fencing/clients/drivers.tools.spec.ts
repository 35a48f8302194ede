import { eq } from 'drizzle-orm';
import type { NodePgDatabase } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import { detached } from 'nestjs-locked';
import type { Pool } from 'pg';
import type Postgres from 'postgres';
import * as fencing from '../../../../lib/fencing/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { importFrom, openClient } from '../../../support/fencing/open-client.mjs';
import { runNode } from '../../../support/processes/run-node.js';
import { refusalOf } from '../../../support/refusal-of.js';

const bank = useBank('postgres');
const warnings = captureWarnings();

async function runChild(script: string, ...args: string[]) {
  const path = `test/integration/fencing/clients/${script}.child.mjs`;
  return await runNode([path, ...args]);
}

describe('the driver `postgres`', () => {
  const UNSAFE = expect.stringMatching(/^NESTJS_LOCKED_SQL Version 3 of the package `postgres` is unsafe.*version 4/);
  const runStrict = <Tx>(client: fencing.AnyTransactionClient<Tx>) =>
    createLocker()
      .using('other', (lease) => fencing.fencedTransaction(client, lease, () => Promise.resolve({ committed: true })))
      .catch((error: unknown) => error);

  it.each([
    ['Kysely and postgres.js 3', [UNSAFE]],
    ['Kysely and postgres.js', []],
  ])('%s commits, and warns only about version 3', async (name, expected) => {
    const client = await openClient(name, bank.url, 1);
    const lease = await createLocker({ strict: false }).acquire('key');
    await fencing.fencedTransaction(client.transactions, lease, () => client.write(1, 0));
    const strict = await runStrict(client.transactions);
    await client.close();
    expect(strict).toMatchObject(expected.length > 0 ? refusalOf('sql-postgres-js-version') : { committed: true });
    expect(await bank.balances()).toEqual([0, 100, 100]);
    expect(warnings).toEqual(expected);
  });

  it("warns once about version 3 in the guide's custom client", async () => {
    const { default: postgres } = (await importFrom('clients', 'postgres')) as { default: typeof Postgres };
    const sql = postgres(bank.url);
    const client: fencing.TransactionClient<Postgres.TransactionSql> = {
      client: sql,
      transaction: (work) => sql.begin(work),
      query: (tx, text) => tx.unsafe(text),
    };
    const lease = await createLocker({ strict: false }).acquire('key');
    for (let i = 0; i < 2; i++) await fencing.fencedTransaction(client, lease, (tx) => tx.unsafe('SELECT 1'));
    const strict = await runStrict(client);
    await sql.end();
    expect(strict).toMatchObject(refusalOf('sql-postgres-js-version'));
    expect(warnings).toEqual([UNSAFE]);
  });
});

describe('MikroORM 7 on PostgreSQL', () => {
  it.each(['in the method', 'in the fencing check'])('frees a connection that the server closes %s', async (where) => {
    const result = await runChild('closed-connection', 'MikroORM', where, bank.url, bank.adminUrl);
    expect(result).toEqual({ code: 0, output: expect.stringMatching(/failed\n(.*\n)*committed\n$/) });
    expect(result.output).not.toContain('LockWarning');
    expect(await bank.balances()).toEqual([100, 0, 100]);
  });

  it('warns if the version ends the process when the server closes a connection', async () => {
    const args = ['MikroORM 7.1', 'in the method', bank.url, bank.adminUrl];
    const { code, output } = await runChild('closed-connection', ...args);
    expect(output).toMatch(/NESTJS_LOCKED_SQL.*ends the process.*Upgrade to MikroORM 7\.2\.5/);
    expect(code).toBe(1);
  });
});

it('says that Sequelize 7 is not supported', async () => {
  const { Sequelize } = (await importFrom('clients', '@sequelize/core')) as {
    Sequelize: new (options: object) => Record<'transaction' | 'query' | 'close', () => Promise<unknown>>;
  };
  const { PostgresDialect } = (await importFrom('clients', '@sequelize/postgres')) as { PostgresDialect: unknown };
  const sequelize = new Sequelize({ dialect: PostgresDialect, url: bank.url });
  const lease = await createLocker().acquire('key');
  const calling = fencing.fencedTransaction(fencing.sequelizeTransactions(sequelize), lease, () => Promise.resolve());
  await expect(calling).rejects.toMatchObject({
    code: 'LOCK_USAGE',
    message: expect.stringMatching(/Sequelize 7 is not supported/),
  });
  await sequelize.close();
});

it('refuses the writes of Drizzle on a driver that it does not know, also saved ones and those of an inner transaction', async () => {
  const { drizzle } = (await importFrom('clients', 'drizzle-orm/pglite')) as {
    drizzle: (config: object) => NodePgDatabase;
  };
  const pg = await openClient('the plain driver', bank.url, 3);
  // PGlite has only one connection, so a pool imitates its interface.
  const imitate = (target: object) => ({
    query: (text: string, values: unknown[]) => (target as Pool).query(text, values),
  });
  const transaction = (work: (tx: object) => Promise<unknown>) =>
    pg.transactions.transaction((tx) => work(imitate(tx)));
  const db = drizzle({ client: { ...imitate(pg.transactions.client), transaction } });
  const accounts = pgTable('accounts', { id: integer(), balance: integer() });
  const write = (on: Pick<NodePgDatabase, 'update'>, id: number) =>
    on.update(accounts).set({ balance: 0 }).where(eq(accounts.id, id));
  const saved = write(db, 1).prepare('saved');
  const run = (work: (tx: Pick<NodePgDatabase, 'update' | 'transaction'>) => PromiseLike<unknown>) =>
    createLocker().using('key', (lease) =>
      fencing.fencedTransaction(fencing.drizzleTransactions(db), lease, async (tx) => await work(tx)),
    );

  try {
    for (const work of [() => write(db, 1), () => saved.execute(), () => db.transaction((inner) => write(inner, 1))]) {
      await expect(run(work)).rejects.toMatchObject(refusalOf('fencing-outside-write'));
    }

    await run((tx) => tx.transaction((savepoint) => write(savepoint, 2)));
    await run(() => detached(async () => await write(db, 3)));
    expect(await bank.balances()).toEqual([100, 0, 0]);
  } finally {
    await pg.close();
  }
});

it('runs fenced transactions on PGlite, also after an idle one, and refuses a write on the database', async () => {
  const output =
    'LOCK_LOST 100\ncommitted 90\ndeclined 90\nLOCK_USAGE 90\naborted 90\nfencing-call-failed\nLOCK_STALE_TOKEN 90\n';
  expect(await runChild('pglite')).toEqual({ code: 0, output });
}, 90_000);
