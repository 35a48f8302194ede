import { jest } from '@jest/globals';
import { createObserveModule } from '@nestjs/observe';
import { type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { Locker } from 'nestjs-locked/core';
import { fenceTableDdl, pgTransactions } from 'nestjs-locked/fencing';
import { mysql } from 'nestjs-locked/mysql';
import { lockTableDdl, markTableDdl, postgres } from 'nestjs-locked/postgres';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { typeorm } from 'nestjs-locked/typeorm';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { mysqlEngine } from '../../../lib/cli/engines/sql.engines.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { withSql } from '../../support/clients/with-sql.js';
import { defineBank } from '../../support/fixtures/unit-of-work.fixture.js';
import { boot } from '../../support/nest/application.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { latency } from '../../support/proxy/toxics.js';
import { refusalOf } from '../../support/refusal-of.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { type SqlServer, startSqlServer } from '../../support/servers/sql-server.js';

const warnings = captureWarnings();
allowWarnings(/will fail on the data source.*Row-level security/, /\[ExceptionHandler\] Lock/);

const cleanups: (() => Promise<unknown>)[] = [];
afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));

function start(options: LockModuleOptions) {
  return boot({ providers: options.transactions ? [defineBank()] : [] }, { operationTimeout: '20s', ...options });
}

async function lockOnce(options: LockModuleOptions): Promise<string> {
  const app = await start(options);
  cleanups.push(() => app.close());
  return await app.get(LockService).using('key', () => 'locked');
}

/** The strict application comes last, when a backend object has already been examined. */
async function expectOnlyStrictRefuses(id: string, options: LockModuleOptions): Promise<void> {
  for (const strict of [false, { allow: [id] }]) await (await start({ ...options, strict })).close();
  await expect(start(options).then((app) => app.close())).rejects.toMatchObject(refusalOf(id));
}

it.each([
  [{ allow: ['redis-evictoin'] }, /strict\.allow.*unknown ID 'redis-evictoin'/],
  [{ allow: ['toString'] }, /unknown ID/],
  [{ allow: [undefined] }, /unknown ID/],
  [{ allow: [], deny: [] }, /deny/],
  [{ allow: 'redis-eviction' }, /must be true, false or/],
  ['off', /must be true, false or/],
  [null, /must be true, false or/],
])('strict: %j fails the startup', async (strict, message) => {
  await expect(start({ backend: memory(), strict: strict as never })).rejects.toThrow(message);
});

describe('strict on Redis', () => {
  let servers: [RedisServer, RedisServer, evicting: RedisServer];
  beforeAll(async () => {
    servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
    await servers[2].administer((admin) => admin.config('SET', 'maxmemory-policy', 'allkeys-lru'));
    await servers[2].administer((admin) => admin.config('SET', 'maxmemory', '100mb'));
  }, 120_000);
  afterAll(() => Promise.all(servers.map((server) => server.stop())));

  it('accepts a default server', async () => {
    expect([await lockOnce({ backend: servers[0].url }), warnings]).toEqual(['locked', []]);
  });

  it('refuses eviction, also if onWarning receives the warning', async () => {
    const onWarning = jest.fn();
    await expectOnlyStrictRefuses('redis-eviction', { backend: redis({ url: servers[2].url, onWarning }) });
    expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('may evict'));
  });

  it('refuses eviction behind the Proxy of @nestjs/observe', async () => {
    const backend = redis({ url: servers[2].url });
    const injected = createObserveModule().ObserveInstrument!.instanceDecorator(backend) as typeof backend;
    await expectOnlyStrictRefuses('redis-eviction', { backend: injected });
  });

  it('keeps allowed eviction as a warning', async () => {
    const [{ url }, strict] = [servers[2], { allow: ['redis-eviction'] }];
    await lockOnce({ strict: true, backends: { default: { backend: url, strict } } });
    expect(warnings).toEqual([expect.stringContaining('may evict')]);
  });

  it('refuses eviction on the slowest node of a quorum at startup', async () => {
    const proxy = await TcpProxy.start(servers[2].url);
    proxy.add(latency({ latencyMs: 100 }));
    const backend = redisQuorum([servers[0], servers[1], proxy].map(({ url }) => ({ url })));
    const starting = start({ backend }).then((app) => app.close());
    cleanups.push(() => proxy.close());
    await expect(starting).rejects.toMatchObject(refusalOf('redis-eviction'));
  });
});

async function startWithTables(engine: 'postgres' | 'mariadb'): Promise<SqlServer> {
  const server = await startSqlServer(engine);
  await server.createTable(lockTableDdl(engine), 'nestjs_locked');
  await server.createTable(markTableDdl(engine), 'nestjs_locked_marks');
  await server.createTable(fenceTableDdl(engine), 'nestjs_locked_fences');
  return server;
}

describe('strict on mariadb', () => {
  const id = 'sql-flush-log';
  const setDurability = 'SET GLOBAL innodb_flush_log_at_trx_commit =';
  let server: SqlServer;
  const administer = (sql: string) => withSql(server.adminUrl, (query) => query(sql));
  beforeAll(async () => {
    server = await startWithTables('mariadb');
  }, 120_000);
  afterEach(() => administer(`${setDurability} 1`));
  afterAll(() => server.stop());

  it('accepts a default server', async () => {
    expect([await lockOnce({ backend: server.url }), warnings]).toEqual(['locked', []]);
  });

  it('refuses commits that are not durable', async () => {
    await administer(`${setDurability} 0`);
    await expectOnlyStrictRefuses(id, { backend: server.url });
    expect(warnings[0]).toContain('the latest grants can be lost');
  });

  it.each([
    ['its driver', (url: string) => mysql({ url })],
    ['TypeORM', (url: string) => typeorm({ dataSource: new DataSource({ type: 'mariadb', url }) })],
  ])('checks a server that was down at startup before the first lock, with %s', async (_, openBackend) => {
    await administer(`${setDurability} 0`);
    const proxy = await TcpProxy.start(server.url);
    proxy.refuse();
    const app = await boot({}, { backend: openBackend(proxy.url) });
    cleanups.push(() => app.close().then(() => proxy.close()));

    await proxy.heal();
    await expect(app.get(LockService).acquire('late')).rejects.toMatchObject(refusalOf(id));
  });

  it.each([
    [1, 'ok'],
    [2, 'warning'],
    [3, 'ok'],
  ])('agrees with doctor that innodb_flush_log_at_trx_commit = %d is %s', async (value, status) => {
    await administer(`${setDurability} ${String(value)}`);
    expect(await mysqlEngine.checkSettings!({ url: server.url, options: {} })).toMatchObject([{ status }]);
    const locking = lockOnce({ backend: server.url });
    if (status === 'ok') expect([await locking, warnings]).toEqual(['locked', []]);
    else await expect(locking).rejects.toMatchObject(refusalOf(id));
  });

  it('refuses every lock of a Locker that has not pinged, and leaves the key free', async () => {
    await administer(`${setDurability} 0`);
    const locker = new Locker(mysql({ url: server.url }), { lease: '5m', operationTimeout: '20s' });
    try {
      for (let i = 0; i < 2; i++) await expect(locker.acquire('key')).rejects.toMatchObject(refusalOf(id));
      await expect(locker.claim('document', { owner: 'editor', ttl: '1m' })).rejects.toMatchObject(refusalOf(id));
      expect(await lockOnce({ backend: server.url, strict: false })).toBe('locked');
    } finally {
      await locker.close();
    }
  });
});

describe('strict on postgres', () => {
  let server: SqlServer;
  const administer = (sql: string) => withSql(server.adminUrl, (query) => query(sql));
  beforeAll(async () => {
    server = await startWithTables('postgres');
  }, 120_000);
  afterAll(() => server.stop());

  it('accepts a server with synchronous_commit=off, because the grants raise it', async () => {
    await administer('ALTER ROLE locker SET synchronous_commit = off');
    expect([await lockOnce({ backend: server.url }), warnings]).toEqual(['locked', []]);
  });

  async function withRowSecurity(table: string, work: () => Promise<void>): Promise<void> {
    await administer(`ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`);
    cleanups.push(() => administer(`ALTER TABLE ${table} DISABLE ROW LEVEL SECURITY`));
    await work();
  }

  it('refuses row-level security on the lock table', () =>
    withRowSecurity('nestjs_locked', () => expectOnlyStrictRefuses('sql-row-level-security', { backend: server.url })));

  it('refuses row-level security on the marks table at the first read', () =>
    withRowSecurity('nestjs_locked_marks', async () => {
      const locker = new Locker(postgres({ url: server.url }), { operationTimeout: '20s' });
      cleanups.push(() => locker.close());
      const reading = locker.getClaim('document');
      await expect(reading).rejects.toMatchObject(refusalOf('sql-row-level-security'));
    }));

  it('refuses row-level security on the fence table', () =>
    withRowSecurity('nestjs_locked_fences', async () => {
      const pool = new pg.Pool({ connectionString: server.url });
      const options = { backend: memory(), transactions: pgTransactions(pool) };
      cleanups.push(() => pool.end());
      await expectOnlyStrictRefuses('sql-row-level-security', options);
    }));
});
