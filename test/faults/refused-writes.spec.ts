/* A server that is running, but refuses writes for a reason that an operator or time will fix. */
import { mkdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { type INestApplicationContext, Logger } from '@nestjs/common';
import { type LockBackendError, type LockModuleOptions, LockService } from 'nestjs-locked';
import { postgres } from 'nestjs-locked/postgres';
import { typeorm } from 'nestjs-locked/typeorm';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { RedisFixture } from '../support/fixtures/redis.fixture.js';
import { SqlFixture } from '../support/fixtures/sql.fixture.js';
import { boot } from '../support/nest/application.js';
import { firstInQuickRun } from '../support/rounds.js';
import { DATABASE, LOCKER } from '../support/servers/sql-accounts.js';
import { pollUntil } from '../support/timing/poll-until.js';

const TIMEOUT_MS = 60_000;

let warnings: string[];
let app: INestApplicationContext | undefined;

beforeEach(() => {
  warnings = [];
  jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void warnings.push(String(message)));
});

async function closeApp(): Promise<void> {
  await app?.close();
  app = undefined;
  jest.restoreAllMocks();
}

function lockOrFallBack(options: { wait?: number } = {}): Promise<string> {
  const onUnavailable = (error: LockBackendError): string => `fallback: ${error.message}`;
  return app!.get(LockService).using('order', { ...options, onUnavailable }, () => 'ran');
}

/** Starts an application while the backend refuses, and expects the warning and the fallback to give the reason. */
async function expectOutage(backend: LockModuleOptions['backend'], reason: string): Promise<void> {
  app = await boot({}, { backend });
  expect(warnings).toEqual([expect.stringMatching(`starts anyway.*${reason}`)]);
  for (const options of [{}, { wait: 0 }])
    expect(await lockOrFallBack(options)).toMatch(new RegExp(`^fallback: .*${reason}`));
}

describe('redis counts as unavailable, and recovers', () => {
  let fixture: RedisFixture;

  beforeEach(async () => void (fixture = await RedisFixture.start()), 120_000);
  afterEach(() => closeApp().then(() => fixture.stop()));

  async function saveSnapshot(status: 'ok' | 'err'): Promise<void> {
    await fixture.admin.bgsave();
    await pollUntil(`the status of the snapshot is ${status}`, async () =>
      (await fixture.admin.info('persistence')).includes(`rdb_last_bgsave_status:${status}`),
    );
  }

  it(
    'if it has reached maxmemory',
    async () => {
      await fixture.admin.config('SET', 'maxmemory', '1');
      await expectOutage(fixture.server.url, 'reached maxmemory');
      await fixture.admin.config('SET', 'maxmemory', '0');
      expect(await lockOrFallBack()).toBe('ran');
    },
    TIMEOUT_MS,
  );

  it(
    'if it cannot save its snapshot',
    async () => {
      const [, folder] = (await fixture.admin.config('GET', 'dir')) as [string, string];
      // A file cannot replace a folder, even if the server runs as root.
      await mkdir(join(folder, 'dump.rdb'));
      await fixture.admin.config('SET', 'save', '3600 1');
      await saveSnapshot('err');
      await expectOutage(fixture.server.url, 'cannot persist its data');
      await rmdir(join(folder, 'dump.rdb'));
      await saveSnapshot('ok');
      expect(await lockOrFallBack()).toBe('ran');
    },
    TIMEOUT_MS,
  );

  it(
    'if it has reached maxclients',
    async () => {
      await fixture.admin.config('SET', 'maxclients', '1');
      await expectOutage(fixture.server.url, 'reached maxclients');
      await fixture.admin.config('SET', 'maxclients', '100');
      expect(await lockOrFallBack()).toBe('ran');
    },
    TIMEOUT_MS,
  );
});

describe.each([
  {
    engine: 'postgres',
    setTimeout: `ALTER ROLE ${LOCKER.username} SET statement_timeout = '200ms'`,
    blockTable: ['BEGIN', 'LOCK TABLE nestjs_locked'],
    setting: 'statement_timeout',
  },
  {
    engine: 'mariadb',
    setTimeout: `ALTER USER ${LOCKER.username} WITH MAX_STATEMENT_TIME 0.2`,
    blockTable: ['LOCK TABLES nestjs_locked WRITE'],
    setting: 'max_statement_time',
  },
] as const)('$engine counts as unavailable, and recovers', ({ engine, setTimeout, blockTable, setting }) => {
  let fixture: SqlFixture;

  beforeAll(async () => void (fixture = await SqlFixture.start(engine)), 120_000);
  afterEach(closeApp);
  afterAll(() => fixture.stop());

  it(
    `if statements exceed ${setting}`,
    async () => {
      await fixture.sql(setTimeout);
      await fixture.server.administer(async (query) => {
        for (const statement of blockTable) await query(statement);
        app = await boot({}, { backend: fixture.server.url });
        expect(warnings).toEqual([expect.stringContaining('starts anyway')]);
      });
      expect(await lockOrFallBack()).toBe('ran');
      await fixture.server.administer(async (query) => {
        for (const statement of blockTable) await query(statement);
        expect(await lockOrFallBack()).toMatch(/^fallback: /);
        await expect(fixture.locker().backend.inspect?.('order')).rejects.toThrow(setting);
      });
      expect(await lockOrFallBack()).toBe('ran');
    },
    TIMEOUT_MS,
  );
});

describe('postgres counts as unavailable while its password function throws', () => {
  let fixture: SqlFixture;

  beforeAll(async () => void (fixture = await SqlFixture.start('postgres')), 120_000);
  afterEach(closeApp);
  afterAll(() => fixture.stop());

  type Connection = { host: string; port: number; database: string; password: () => Promise<string> };
  const { username } = LOCKER;

  it.each(
    firstInQuickRun([
      ['a pg pool', (options: Connection) => postgres({ pool: new pg.Pool({ ...options, user: username }) })],
      [
        'a TypeORM data source',
        (options: Connection) => typeorm({ dataSource: new DataSource({ ...options, type: 'postgres', username }) }),
      ],
      [
        'the `extra` option of a TypeORM data source',
        ({ password, ...options }: Connection) =>
          typeorm({ dataSource: new DataSource({ ...options, type: 'postgres', username, extra: { password } }) }),
      ],
    ]),
  )(
    'with %s, and leaves no connection open',
    async (_, createBackend) => {
      const proxy = await fixture.proxy();
      const { hostname: host, port } = new URL(proxy.url);
      let isVaultDown = true;
      const password = async (): Promise<string> => {
        if (isVaultDown) throw new Error('Unexpected token in canary-secret');
        return LOCKER.password;
      };
      const backend = createBackend({ host, port: Number(port), database: DATABASE, password });
      await expect(backend.ping()).rejects.toThrow('The `password` function');
      // On a stalled machine, the timeout of the request comes before the last retry has failed.
      await expectOutage(backend, '(`password` function|did not respond)');
      expect(warnings.join()).not.toContain('canary');
      await pollUntil('the failed connections are closed', async () => proxy.closedCount === proxy.acceptedCount);
      isVaultDown = false;
      expect(await lockOrFallBack()).toBe('ran');
    },
    TIMEOUT_MS,
  );
});
