import { cp } from 'node:fs/promises';
import { EntitySchema, MikroORM } from '@mikro-orm/postgresql';
import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import knex, { type Knex } from 'knex';
import { Pool } from 'pg';
import { StaleTokenError, type Lease } from '../../../lib/core/index.js';
import { guard } from '../../../lib/fencing/index.js';
import { FencingFixture, acquireOlderAndNewer } from '../../support/fencing/fencing.fixture.js';
import { runNpm, pack } from '../../support/package/packed.js';
import { runNode } from '../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { isSelected } from '../../support/versions.js';

/** An application that accesses its database with a library other than TypeORM. */
interface Client {
  /** Runs the fencing check and sells one unit of stock row 1, in one transaction. */
  sell(lease: Lease): Promise<void>;
  close(): Promise<unknown>;
}

const SELL = 'UPDATE stock SET sold = sold + 1 WHERE id = 1';

function createKnexClient(url: string, engine: 'postgres' | 'mariadb'): Client {
  const db = knex({ client: engine === 'postgres' ? 'pg' : 'mysql2', connection: url.replace('mariadb:', 'mysql:') });
  const createExecutor =
    (trx: Knex.Transaction) =>
    async (text: string, params: readonly unknown[]): Promise<number> => {
      const result: unknown = await trx.raw(text, params as Knex.RawBinding[]);
      return engine === 'postgres'
        ? (result as { rowCount: number }).rowCount
        : (result as [{ affectedRows: number }])[0].affectedRows;
    };
  return {
    sell: (lease) =>
      db.transaction(async (trx) => {
        await guard(lease, createExecutor(trx), { engine, placeholder: '?' });
        await trx.raw(SELL);
      }),
    close: () => db.destroy(),
  };
}

function createDrizzleClient(url: string): Client {
  const pool = new Pool({ connectionString: url });
  const db = drizzle(pool);
  const bind = (text: string, params: string[]) =>
    sql.join(text.split('?').map((part, i) => (i < params.length ? sql`${sql.raw(part)}${params[i]}` : sql.raw(part))));
  return {
    sell: (lease) =>
      db.transaction(async (tx) => {
        const execute = async (text: string, params: string[]) => (await tx.execute(bind(text, params))).rowCount;
        await guard(lease, execute, { engine: 'postgres', placeholder: '?' });
        await tx.execute(SELL);
      }),
    close: () => pool.end(),
  };
}

async function createMikroOrmClient(url: string): Promise<Client> {
  const stock = new EntitySchema<{ id: number; sold: number }>({
    name: 'Stock',
    tableName: 'stock',
    properties: { id: { type: 'integer', primary: true }, sold: { type: 'integer' } },
  });
  const orm = await MikroORM.init({ clientUrl: url, entities: [stock] });
  return {
    sell: (lease) =>
      orm.em.fork().transactional(async (tx) => {
        const execute = async (text: string, params: string[]) =>
          (await tx.getConnection().execute<{ affectedRows: number }>(text, params, 'run', tx.getTransactionContext()))
            .affectedRows;
        await guard(lease, execute, { engine: 'postgres', placeholder: '?' });
        const found = await tx.findOneOrFail(stock, { id: 1 });
        found.sold++;
      }),
    close: () => orm.close(),
  };
}

/** As in docs/reference/manual-control.md. */
describe.each([
  ['Knex', 'postgres', createKnexClient],
  ['Knex', 'mariadb', createKnexClient],
  ['Drizzle', 'postgres', createDrizzleClient],
  ['MikroORM', 'postgres', createMikroOrmClient],
] as const)('guard() with %s on %s', (_name, engine, open) => {
  let fixture: FencingFixture;
  let client: Client;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    await (await fixture.open()).query('INSERT INTO stock (id, sold) VALUES (1, 0)');
    client = await open(fixture.url, engine);
  }, 120_000);

  afterAll(async () => {
    await client.close();
    await fixture.stop();
  });

  it('accepts the newer holder and rejects the older one', async () => {
    const { older, newer } = await acquireOlderAndNewer('stock:1');
    await client.sell(older);
    await client.sell(newer);
    await client.sell(newer);
    await expect(client.sell(older)).rejects.toThrow(StaleTokenError);
    expect(await (await fixture.open()).query('SELECT sold FROM stock')).toEqual([{ sold: 3 }]);
  });
});

// This case installs its own copy of Prisma's packages, which take 300 MB.
if (IS_FULL_RUN && isSelected('prisma-7')) {
  it('guard() with Prisma on postgres accepts the newer holder and rejects the older one', async () => {
    const [fixture, packed] = await Promise.all([FencingFixture.start('postgres'), pack()]);
    const run = async (...args: string[]): Promise<string> => {
      // Prisma's schema engine is not needed. Setting its path stops Prisma from downloading it.
      const env = {
        ...process.env,
        NODE_OPTIONS: '',
        CHECKPOINT_DISABLE: '1',
        PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
      };
      const { code, output } = await runNode(args, { cwd: packed.folder, env });
      if (code !== 0) throw new Error(output);
      return output;
    };
    try {
      await (await fixture.open()).query('INSERT INTO stock (id, sold) VALUES (1, 0)');
      await cp('test/integration/fencing/clients/prisma/guard-app', packed.folder, { recursive: true });
      const quiet = ['--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error'];
      await runNpm(packed.folder, 'install', packed.tarball, ...quiet);
      await run('node_modules/prisma/build/index.js', 'generate', '--schema=schema.prisma');

      const { older, newer } = await acquireOlderAndNewer('stock:1');
      const leases = [older, newer, newer, older].map((lease) => JSON.stringify(lease));
      expect(await run('sell.mjs', fixture.url, ...leases)).toBe('sold\nsold\nsold\nStaleTokenError\n');
      expect(await (await fixture.open()).query('SELECT sold FROM stock')).toEqual([{ sold: 3 }]);
    } finally {
      await Promise.all([fixture.stop(), packed.remove()]);
    }
  }, 300_000);
}
