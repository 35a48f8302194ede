// The setups that the manual recommends for tenants, rotating passwords and PgBouncer.
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'pg';
import { type Lease, Locker } from 'nestjs-locked/core';
import { currentTransaction, fencedTransaction, fenceTableDdl, pgTransactions } from 'nestjs-locked/fencing';
import { lockTableDdl, postgres } from 'nestjs-locked/postgres';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { IS_FULL_RUN } from '../../../support/rounds.js';
import { startPgBouncer } from '../../../support/servers/pg-bouncer.js';
import { type SqlServer, startPostgres } from '../../../support/servers/sql-server.js';

let server: SqlServer;

const withDatabase = (url: string, name: string): string => Object.assign(new URL(url), { pathname: name }).href;

beforeAll(async () => {
  server = await startPostgres();
  await server.createTable(lockTableDdl('postgres'), 'nestjs_locked');
  await server.createTable(fenceTableDdl('postgres'), 'nestjs_locked_fences');
}, 120_000);
afterAll(() => server.stop());

it('fences each tenant in its own database', async () => {
  const pools: Pool[] = [];
  for (const name of ['tenant_a', 'tenant_b']) {
    await server.administer((query) => query(`CREATE DATABASE ${name}`));
    const pool = new Pool({ connectionString: withDatabase(server.adminUrl, name) });
    await pool.query(`${fenceTableDdl('postgres')}; CREATE TABLE orders (id int)`);
    pools.push(pool);
  }
  const tenant = new AsyncLocalStorage<Pool>();
  const base = pgTransactions(pools[0]!);
  const client: typeof base = { ...base, transaction: (work) => pgTransactions(tenant.getStore()!).transaction(work) };
  const order = (id: number) => (lease: Lease) =>
    fencedTransaction(client, lease, () => currentTransaction(pools[0]!).query(`INSERT INTO orders VALUES (${id})`));
  await Promise.all(pools.map((pool, id) => tenant.run(pool, () => createLocker().using(`key:${id}`, order(id)))));
  const read = (pool: Pool) => pool.query('SELECT id, resource FROM orders, nestjs_locked_fences');
  const results = await Promise.all(pools.map(read));
  await Promise.all(pools.map((pool) => pool.end()));
  expect(results.map(({ rows }): unknown => rows)).toEqual([0, 1].map((id) => [{ id, resource: `key:${id}` }]));
});

it("asks the pool's password function for each new connection of the backend", async () => {
  const { hostname: host, port, pathname } = new URL(server.url);
  let password = 'first';
  await server.administer((query) => query(`CREATE ROLE rotating LOGIN SUPERUSER PASSWORD '${password}'`));
  const account = { user: 'rotating', password: () => Promise.resolve(password) };
  const locker = new Locker(
    postgres({ pool: new Pool({ host, port: +port, database: pathname.slice(1), ...account }) }),
  );
  try {
    await locker.using('key', () => undefined);
    password = 'second';
    await server.administer(async (query) => {
      await query(`ALTER ROLE rotating PASSWORD '${password}'`);
      await query("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'rotating'");
    });
    expect(await locker.using('key', () => 'locked')).toBe('locked');
  } finally {
    await locker.close();
  }
});

if (IS_FULL_RUN) {
  it.each([
    ["lose their leases if the locks share the application's pool", false],
    ['commit if the locks have a pool of their own', true],
  ])(
    'slow transactions on all connections of PgBouncer %s',
    async (_, hasOwnPool) => {
      // The helper has no option for a second database, so its first setting carries that section.
      const alias = `host=${server.host} port=${server.port} dbname=${new URL(server.url).pathname.slice(1)} pool_size=5`;
      const lines = ['127.0.0.1', '[databases]', `locks = ${alias}`, '[pgbouncer]', 'listen_addr = 127.0.0.1'];
      const bouncer = await startPgBouncer(server, { config: { listen_addr: lines.join('\n') } });
      const pool = new Pool({ connectionString: bouncer.url });
      const locker = new Locker(
        postgres({ url: hasOwnPool ? withDatabase(bouncer.url, 'locks') : bouncer.url, listen: false }),
      );
      try {
        const leases = [];
        for (const i of [1, 2]) leases.push(await locker.acquire(`${hasOwnPool}:${i}`, { lease: '5s' }));
        const allLost = Promise.all(leases.map(({ signal }) => once(signal, 'abort')));
        const progress = { isDone: false };
        void (hasOwnPool ? sleep(7_000) : allLost).then(() => (progress.isDone = true));
        const calls = leases.map((lease) =>
          fencedTransaction(pgTransactions(pool), lease, async (tx) => {
            while (!progress.isDone) await tx.query('SELECT pg_sleep(0.1)');
          }),
        );
        const expected = hasOwnPool ? { status: 'fulfilled' } : { reason: { code: 'LOCK_LOST' } };
        expect(await Promise.allSettled(calls)).toMatchObject([expected, expected]);
      } finally {
        await Promise.all([locker.close(), pool.end()]);
        await bouncer.stop();
      }
    },
    60_000,
  );
}
