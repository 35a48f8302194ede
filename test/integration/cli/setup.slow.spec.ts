import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Finding } from '../../../lib/cli/doctor/finding.js';
import { runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { latency } from '../../support/proxy/toxics.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { FakeWallClock } from '../../support/servers/fake-wall-clock.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { LOCKER } from '../../support/servers/sql-accounts.js';
import { SqlServer } from '../../support/servers/sql-server.js';
import { stopAll } from '../../support/servers/start-together.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

const lockers = new Lockers();
const servers: { stop(): Promise<void> }[] = [];
let file: LockFile;

beforeAll(async () => void (file = await LockFile.create()));

afterAll(async () => {
  await lockers.stop();
  await stopAll(servers);
  await file.remove();
});

/** Returns the exit code, the status of each check by its name, and the whole output. */
async function runDoctor(url: string, flags: string[] = [], env?: NodeJS.ProcessEnv) {
  const { code, stdout } = await runCli(['doctor', '--json', '--url', url, ...flags], env);
  const { checks } = JSON.parse(stdout) as { checks: Finding[] };
  return { code, stdout, statuses: Object.fromEntries(checks.map(({ name, status }) => [name, status])) };
}

/** An operator can still examine an unsafe server. `run` refuses it, until it gets the flag that its error names. */
async function expectOnlyRunRefuses(id: string, target: string[]): Promise<void> {
  expect(await runCli(['list', ...target])).toMatchObject({ code: 0 });
  expect(await runCli(['inspect', 'key', ...target])).toMatchObject({ code: 0 });
  const revoked = await runCli(['revoke', 'key', '--yes', ...target]);
  expect(revoked).toMatchObject({ code: 1, stdout: expect.stringContaining('is free') });

  const run = (...flags: string[]) => runCli(['run', 'key', ...target, ...flags, '--', 'echo', 'done']);
  expect(await run()).toMatchObject({ code: 64, stdout: '', stderr: expect.stringContaining(`pass --allow ${id}.`) });
  expect(await run('--allow', `key-spelling,${id}`)).toMatchObject({ code: 0, stdout: 'done\n' });
  expect((await run('--allow', 'typo')).stderr).toContain("--allow has the unknown ID 'typo'");
}

it('creates no SQLite file or table after a typo', async () => {
  const typo = await runCli(['list', '--url', `sqlite:${join(file.folder, 'typo.db')}`]);
  expect(typo).toMatchObject({ code: 69, stderr: expect.stringContaining('typo.db" does not exist') });
  expect(await readdir(file.folder)).not.toContain('typo.db');

  const url = `sqlite:${file.path}`;
  await (await lockers.open(url, { heartbeat: false }, { table: 'shop_locks' })).acquire('key');
  expect(await runCli(['jobs', '--url', url, '--table', 'shop_lokcs'])).toMatchObject({ code: 69 });
  expect(file.rows(`SELECT name FROM sqlite_master WHERE type = 'table'`)).toEqual([['shop_locks']]);
  expect((await runCli(['inspect', 'key', '--url', url, '--table', 'shop_locks'])).stdout).toContain('"key" is held');
});

it.concurrent('finds the eviction policy, durability, latency and clock offset of Redis', async () => {
  const server = await startRedis({ config: { appendfsync: 'always' } });
  const proxy = await TcpProxy.start(server.url);
  servers.push(server, { stop: () => proxy.close() });
  const healthy = { connection: 'ok', locks: 'ok', marks: 'ok', clock: 'ok', eviction: 'ok', durability: 'ok' };
  expect(await runDoctor(server.adminUrl)).toMatchObject({ code: 0, statuses: healthy });

  await server.administer((redis) =>
    redis.call('config', 'set', 'maxmemory', '100mb', 'maxmemory-policy', 'allkeys-lru', 'appendonly', 'no'),
  );
  proxy.add(latency({ latencyMs: 30 }));
  const clock = await FakeWallClock.create(join(file.folder, 'clock'), 'each second');
  clock.set(1);
  const { code, statuses, stdout } = await runDoctor(proxy.url, [], clock.environment);
  const problems = { latency: 'warning', clock: 'warning', eviction: 'failed', durability: 'warning' };
  expect({ code, statuses }).toEqual({ code: 1, statuses: { ...healthy, ...problems } });
  expect(stdout).toContain('Set maxmemory-policy to noeviction');

  proxy.refuse();
  expect(await runDoctor(proxy.url)).toMatchObject({ code: 69, statuses: { connection: 'failed' } });
}, 120_000);

it.concurrent('advises freeing memory on a full Redis, and does not blame the network', async () => {
  const server = await startRedis();
  servers.push(server);
  await server.administer((redis) => redis.call('config', 'set', 'maxmemory', '1'));
  const { stdout } = await runDoctor(server.url);
  const failure = { name: 'connection', status: 'failed', detail: expect.stringContaining('Free some memory') };
  expect(JSON.parse(stdout)).toEqual({ checks: [{ ...failure, fix: null }] });
}, 120_000);

it.concurrent.each(IS_FULL_RUN ? (['postgres', 'mariadb'] as const) : (['mariadb'] as const))(
  'leads from an empty %s database to a working one with doctor and schema',
  async (engine) => {
    const config = engine === 'postgres' ? { fsync: 'off' } : { 'innodb-flush-log-at-trx-commit': '2' };
    const server = await SqlServer.start(engine, { config });
    servers.push(server);
    const table = ['--table', 'shop_locks'];
    // The application's URL may allow creating tables, and the administrator has the privilege.
    const empty = await runDoctor(`${server.adminUrl}?createTable=true`, table);
    expect(empty).toMatchObject({ code: 1, statuses: { locks: 'failed' }, stdout: expect.stringContaining('schema') });

    const { stdout: script } = await runCli(['schema', '--url', server.url, ...table]);
    const [lockTable = '', marksTable = ''] = script.split(';');
    await server.createTable(lockTable, 'shop_locks');
    await server.administer((query) => query(marksTable));
    const denied = await runDoctor(server.url, [...table, '--strict']);
    expect(denied).toMatchObject({ code: 1, statuses: { locks: 'ok', marks: 'warning' } });

    await server.createTable(marksTable, 'shop_locks_marks');
    const { code, statuses, stdout } = await runDoctor(server.url, table);
    const working = { connection: 'ok', latency: expect.any(String), locks: 'ok', marks: 'ok', clock: 'ok' };
    expect({ code, statuses }).toEqual({ code: 0, statuses: { ...working, durability: 'warning' } });
    expect(stdout + denied.stdout).not.toContain(LOCKER.password);

    if (engine === 'mariadb') await expectOnlyRunRefuses('sql-flush-log', ['--url', server.url, ...table]);
  },
  120_000,
);

if (IS_FULL_RUN) {
  it("uses the application's ZooKeeper root", async () => {
    const server = await ZookeeperServer.start();
    servers.push(server);
    await (await lockers.open(server.url, {}, { root: '/shop' })).acquire('key');
    const { stdout } = await runCli(['inspect', 'key', '--url', server.url, '--root', '/shop']);
    expect(stdout).toContain('"key" is held');
    expect(await runDoctor(server.url)).toMatchObject({ code: 0, statuses: { locks: 'ok', marks: 'ok' } });
  }, 120_000);
}

it.each(['postgres', 'mysql'])('doctor prints no part of an ambiguous password in a %s URL', async (scheme) => {
  const { code, stdout, stderr } = await runCli(
    ['doctor', '--url', `${scheme}://app:pa@localhost/canary@127.0.0.1`],
    {},
  );
  expect([code === 0, stdout + stderr]).toEqual([false, expect.stringContaining('is ambiguous')]);
  expect(stdout + stderr).not.toMatch(/canary|localhost/);
});
