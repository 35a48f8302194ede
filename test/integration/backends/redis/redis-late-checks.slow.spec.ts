// The startup checks of an application that starts before its Redis answers.
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Redis } from 'ioredis';
import { LockService } from 'nestjs-locked';
import { every, type LockBackend, Locker } from 'nestjs-locked/core';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { createClient } from 'redis';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { boot } from '../../../support/nest/application.js';
import { runNode } from '../../../support/processes/run-node.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { RedisCluster } from '../../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { SentinelServer } from '../../../support/servers/sentinel-server.js';
import { Twemproxy } from '../../../support/servers/twemproxy.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const EVICTING = { maxmemory: '100mb', 'maxmemory-policy': 'allkeys-lru' };
const EVICTION = expect.stringContaining('may evict locks') as unknown;

allowWarnings(/Skipping the ready check/, /will keep retrying|is paused/, /\[ExceptionHandler\] LockUsageError/);

const warnings = captureWarnings();
const cleanups: (() => unknown)[] = [];
let evicting: RedisServer;
let safe: [RedisServer, RedisServer];

beforeAll(async () => {
  [evicting, ...safe] = await Promise.all([startRedis({ config: EVICTING }), startRedis(), startRedis()]);
}, 120_000);
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});
afterAll(() => Promise.all([evicting, ...safe].map((server) => server.stop())));

async function start(backend: LockBackend | string, allow: string[] = []): Promise<LockService> {
  const app = await boot({}, { backend, strict: { allow } });
  cleanups.push(() => app.close());
  return app.get(LockService);
}

/** Returns an address of the server that refuses connections until `heal()`. */
async function hide({ url }: { url: string }): Promise<TcpProxy> {
  const network = await TcpProxy.start(url);
  cleanups.push(() => network.close());
  network.refuse();
  return network;
}

function untilWarned(text: string): Promise<void> {
  return pollUntil(`a warning says "${text}"`, () => Promise.resolve(warnings.join().includes(text)));
}

/** Ends the outage, and resolves when the last step of the checks begins. */
async function healUntilTestLock(network: TcpProxy): Promise<void> {
  await network.heal();
  let hasSeenLock = false;
  network.filter((_, chunk) => {
    hasSeenLock ||= chunk.includes('evalsha') && chunk.includes('check-up');
    return chunk;
  });
  await pollUntil('the test lock is requested', () => Promise.resolve(hasSeenLock));
}

const lockOnce = (locks: LockService): Promise<string> => locks.using('key', () => 'locked');

const lateRefusalOf = (id: string): object => ({ ...refusalOf(id), code: 'LOCK_BACKEND' });

/** Also covers the first call that reaches the server, which does not wait for the checks. */
async function expectRefusal(locks: LockService, id = 'redis-eviction'): Promise<void> {
  await pollUntil('a call is refused', async () => {
    const error = await lockOnce(locks).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
    return String(error).includes('refuses');
  });
  await expect(lockOnce(locks)).rejects.toMatchObject(lateRefusalOf(id));
  await expect(locks.ping()).rejects.toMatchObject(refusalOf(id));
}

async function expectEvictionRefusal(locks: LockService): Promise<void> {
  await expectRefusal(locks);
  await untilWarned('may evict');
  expect(warnings).toEqual([EVICTION]);
}

const untilGranted = (locks: LockService): Promise<void> =>
  pollUntil('a lock is granted', async () => (await lockOnce(locks)) === 'locked');

describe('eviction causes one warning, and strict refuses every lock', () => {
  it('on a server that starts late', async () => {
    await evicting.kill();
    const locks = await start(evicting.url);
    await evicting.restart('kept');
    await expectEvictionRefusal(locks);
  });

  it('after a slow first call of credentials', async () => {
    let callCount = 0;
    const credentials = () => sleep(++callCount === 1 ? 1_300 : 20, LOCKER);
    await expectEvictionRefusal(await start(redis({ url: `redis://127.0.0.1:${evicting.port}`, credentials })));
  });

  it("with the user's ioredis client", async () => {
    const network = await hide(evicting);
    const client = new Redis(network.url, { enableReadyCheck: false }).on('error', () => undefined);
    cleanups.push(() => client.disconnect());
    const locks = await start(redis({ client }));
    await network.heal();
    await expectEvictionRefusal(locks);
  });

  it("with the user's node-redis client", async () => {
    const network = await hide(evicting);
    const client = createClient({ url: network.url }).on('error', () => undefined);
    cleanups.push(() => client.destroy());
    const connecting = client.connect();
    const locks = await start(redis({ client }));
    await network.heal();
    await connecting;
    await expectEvictionRefusal(locks);
  });

  it('behind a Sentinel whose master starts late', async () => {
    const sentinel = await SentinelServer.start({});
    cleanups.push(() => sentinel.stop());
    await sentinel.watch('locks', evicting, 30_000);
    await evicting.kill();
    const locks = await start(`redis+sentinel://locker:${LOCKER.password}@127.0.0.1:${sentinel.port}/locks`);
    await evicting.restart('kept');
    await expectEvictionRefusal(locks);
  });

  it('on a cluster', async () => {
    const cluster = await RedisCluster.start(2, EVICTING);
    cleanups.push(() => cluster.stop());
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    const locks = await start(cluster.url);
    await Promise.all(cluster.nodes.map((node) => node.restart('kept')));
    await cluster.untilServing();
    await expectEvictionRefusal(locks);
  }, 60_000);
});

it('ends a late refusal when the server is corrected, and a job survives it', async () => {
  const server = await startRedis({ config: EVICTING });
  cleanups.push(() => server.stop());
  const network = await hide(server);
  const backend = redis({ url: network.url });
  const locks = await start(backend);
  await network.heal();
  await expectRefusal(locks);

  const scheduler = new Locker(backend);
  cleanups.push(() => scheduler.close());
  const work = jest.fn<() => void>();
  const tick = scheduler.job('job', every(60_000)).ring(work);
  await server.administer((admin) => admin.config('SET', 'maxmemory-policy', 'noeviction'));
  await tick;
  expect([work.mock.calls.length, await lockOnce(locks)]).toEqual([1, 'locked']);
});

it('refuses a user that may not run INFO, at startup and later, until it may', async () => {
  const server = await startRedis();
  cleanups.push(() => server.stop());
  const setInfo = (rule: string) => server.administer((admin) => admin.call('ACL', 'SETUSER', LOCKER.username, rule));
  await setInfo('-info');
  await expect(start(server.url)).rejects.toMatchObject(refusalOf('redis-info-denied'));

  const network = await hide(server);
  const locks = await start(network.url);
  await network.heal();
  await expectRefusal(locks, 'redis-info-denied');
  await setInfo('+info');
  await untilGranted(locks);

  // The correction also reveals the server's identity, without which a restart would go unnoticed.
  await server.restart('kept');
  await untilGranted(locks);
  await untilWarned('has restarted');
});

it('only warns about one late server of a quorum, also after a ping', async () => {
  const network = await hide(evicting);
  const locks = await start(redisQuorum([...safe, network].map(({ url }) => ({ url }))));
  await network.heal();
  await untilWarned('may evict');
  await locks.ping();
  expect(await lockOnce(locks)).toBe('locked');
  expect(warnings).toEqual([expect.stringMatching(/node 3 .*may evict/)]);
});

it('refuses two late servers of a quorum', async () => {
  const second = await startRedis({ config: EVICTING });
  cleanups.push(() => second.stop());
  const networks = [await hide(evicting), await hide(second)];
  const locks = await start(redisQuorum([safe[0], ...networks].map(({ url }) => ({ url }))));
  await Promise.all(networks.map((network) => network.heal()));
  await pollUntil('both are reported', () => Promise.resolve(warnings.length === 2));
  await expectRefusal(locks);
});

it('says nothing about a default server', async () => {
  const network = await hide(safe[0]);
  const locks = await start(network.url);
  await healUntilTestLock(network);
  await locks.ping();
  expect([await lockOnce(locks), warnings]).toEqual(['locked', []]);
});

it('warns about what would fail a startup, after an outage that has left the connection open', async () => {
  const server = await startRedis({ config: { 'min-replicas-to-write': '1' } });
  cleanups.push(() => server.stop());
  const locks = await start(server.url);
  await server.administer((admin) => admin.call('ACL', 'SETUSER', LOCKER.username, '-zadd'));
  await server.administer((admin) => admin.config('SET', 'min-replicas-to-write', '0'));
  await untilWarned('fails a startup check');
  expect(await lockOnce(locks)).toBe('locked');
  await expect(locks.ping()).rejects.toThrow('not allowed to run zadd');
  expect(warnings).toEqual([expect.stringContaining('not allowed to run zadd')]);
});

it('continues if onWarning throws', async () => {
  const network = await hide(evicting);
  const onWarning = (message: string): never => {
    throw new Error(message);
  };
  const locks = await start(redis({ url: network.url, onWarning }));
  await healUntilTestLock(network);
  await expectRefusal(locks);
});

describe('twemproxy', () => {
  const connection = { enableReadyCheck: false, disableClientInfo: true };

  const allow = ['redis-sharding-proxy', 'redis-eviction'];

  async function startBehind(shards: readonly RedisServer[]) {
    const proxy = await Twemproxy.start(shards);
    cleanups.push(() => proxy.stop());
    const network = await hide(proxy);
    const locks = await start(redis({ url: network.url, connection }), allow);
    await healUntilTestLock(network);
    return { locks, network };
  }

  it('is detected, and no key of a burst then gets a second holder', async () => {
    const { locks, network } = await startBehind(safe);
    expect(warnings).toEqual([expect.stringContaining('sharding proxy')]);

    const other = await start(redis({ url: network.url, connection }), allow);
    const leases = await Promise.all(Array.from({ length: 20 }, (_, i) => locks.acquire(`order:${i}`)));
    for (const { key } of leases) expect(await other.tryAcquire(key)).toBeFalsy();
    await Promise.all(leases.map((lease) => lease.release()));
  });

  it('keeps granting locks if it has one shard, although INFO would close its connection', async () => {
    const { locks } = await startBehind([evicting]);
    expect([await lockOnce(locks), warnings]).toEqual(['locked', [EVICTION]]);
  });

  it('is detected if its shards start even later', async () => {
    const shards = await Promise.all([startRedis(), startRedis()]);
    cleanups.push(() => Promise.all(shards.map((shard) => shard.stop())));
    await Promise.all(shards.map((shard) => shard.kill()));
    const { locks } = await startBehind(shards);
    await Promise.all(shards.map((shard) => shard.restart('kept')));
    await untilWarned('sharding proxy');
    expect(await lockOnce(locks)).toBe('locked');
  });
});

it.each(['eval', 'del', 'evalsha'])(
  "sends nothing more on the user's client after a close() during %s",
  async (command) => {
    await start(safe[0].url);
    const network = await hide(safe[0]);
    const client = new Redis(network.url, { enableReadyCheck: false }).on('error', () => undefined);
    cleanups.push(() => client.disconnect());
    const backend = redis({ client });
    await expect(backend.ping()).rejects.toMatchObject({ transient: true });

    await network.heal();
    let closing: Promise<void> | undefined;
    let laterTraffic = '';
    network.filter((direction, chunk) => {
      if (closing && direction === 'toServer') laterTraffic += chunk.toString();
      if (chunk.includes(`\r\n${command}\r\n`)) closing ??= backend.close?.();
      return chunk;
    });
    await pollUntil('the backend closes', () => Promise.resolve(closing !== undefined));
    await closing;

    // The next step of the checks would take one round trip to appear.
    for (let i = 0; i < 3; i++) await client.ping();
    expect(laterTraffic).not.toContain('check-up');
    expect(client.listenerCount('ready')).toBe(0);
  },
);

it('does not keep the process alive while the checks keep failing', async () => {
  const server = await startRedis({ config: { 'min-replicas-to-write': '1' } });
  cleanups.push(() => server.stop());
  const program = `
    const sockets = [];
    require('node:diagnostics_channel').subscribe('net.client.socket', ({ socket }) => sockets.push(socket));
    require('nestjs-locked/redis').redis({ url: process.argv[1] }).ping().catch((error) => {
      process.stdout.write(String(error.transient));
      for (const socket of sockets) socket.unref();
    });`;
  expect(await runNode(['--eval', program, server.url])).toEqual({ code: 0, output: 'true' });
});
