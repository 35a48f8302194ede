import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, type RedisOptions } from 'ioredis';
import { redis } from '../../../lib/backends/redis/index.js';
import { WakeChannel } from '../../../lib/backends/redis/wake-channel.js';
import { Locker } from '../../../lib/core/index.js';
import { describeLockBackend } from '../../../lib/testing/index.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { leftovers } from '../../support/clients/leftovers.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { everyThird } from '../../support/rounds.js';
import { SentinelServer } from '../../support/servers/sentinel-server.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';

/** What LockModule is told at boot: an error, or nothing. */
async function bootOf(options: Parameters<typeof redis>[0], warnings: string[] = []): Promise<unknown> {
  const backend = redis({ ...options, onWarning: (warning) => warnings.push(warning) });
  try {
    await backend.ping();
    return undefined;
  } catch (error) {
    return error;
  } finally {
    await backend.close?.();
  }
}

const withPassword = (url: string, password: string): string => url.replace(LOCKER.password, password);

describe('one address that enforces slots, as a cluster of one node and several services do', () => {
  let cluster: RedisCluster;
  let server: RedisServer;
  beforeAll(async () => {
    cluster = await RedisCluster.start(1);
    [server] = cluster.nodes as [RedisServer];
  }, 300_000);
  afterAll(() => cluster.stop());

  it('takes, renews and gives back many keys of one tick', async () => {
    const locks = new Locker(redis({ url: server.url }));
    const keys = Array.from({ length: 40 }, (_, i) => `order:${String(i)}`);
    for (let round = 0; round < 2; round++) {
      const leases = await Promise.all(keys.map((key) => locks.acquire(key, { lease: '1s' })));
      expect(new Set(leases.map(({ state }) => state))).toEqual(new Set(['held']));
      expect(await Promise.all(leases.map((lease) => lease.release()))).toEqual(keys.map(() => ({ released: true })));
    }
    await locks.close();
  });

  describeLockBackend(
    'redis, one address that enforces slots',
    async () => {
      await server.administer((admin) => admin.flushall());
      return {
        open: () => redis({ url: server.url, keyOf: (key) => `lock:${encodeURIComponent(key)}` }),
        close: () => Promise.resolve(),
        residue: async () => (await leftovers(server)).length,
      };
    },
    everyThird(2),
  );
});

describe('a cluster', () => {
  let cluster: RedisCluster;
  beforeAll(async () => {
    cluster = await RedisCluster.start();
  }, 300_000);
  afterAll(() => cluster.stop());

  it('is looked at as a single server is, each master of it', async () => {
    const [, , last] = cluster.nodes as [RedisServer, RedisServer, RedisServer];
    expect(await bootOf({ url: cluster.url, strict: true })).toBeUndefined();
    await last.administer((admin) => admin.config('SET', 'maxmemory-policy', 'allkeys-lru'));
    await last.administer((admin) => admin.config('SET', 'maxmemory', '100mb'));
    const warnings: string[] = [];
    expect(await bootOf({ url: cluster.url }, warnings)).toBeUndefined();
    expect(warnings).toEqual([expect.stringContaining('allkeys-lru')]);
    expect(await bootOf({ url: cluster.url, strict: true })).toMatchObject({ outcome: 'not-applied' });
  });

  it('says that it refuses the credentials', async () => {
    const error = await bootOf({ url: withPassword(cluster.url, 'canary-secret') });
    expect(error).toMatchObject({ message: expect.stringContaining('refused the credentials'), transient: false });
    expect(`${String((error as Error).stack)} ${String((error as Error).cause)}`).not.toContain('canary-secret');
  });

  it('is refused where the URL is that of a single server', async () => {
    const [one] = cluster.nodes as [RedisServer];
    const error = await bootOf({ url: one.url });
    expect(error).toMatchObject({ message: expect.stringContaining('redis+cluster://'), transient: false });
  });

  it('that was away is not sent what was asked for meanwhile', async () => {
    const locks = new Locker(redis({ url: cluster.url }));
    await locks.using('before', () => undefined);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (let i = 0; i < 3; i++) {
      const tries = Array.from({ length: 50 }, (_, k) => locks.tryAcquire(`k${String(k)}`));
      for (const { status } of await Promise.allSettled(tries)) expect(status).toBe('rejected');
    }
    await Promise.all(cluster.nodes.map((node) => node.restart('kept')));
    await askUntil('the cluster is of use again', () => locks.using('after', () => true));
    const keys = await Promise.all(cluster.nodes.map((node) => node.administer((admin) => admin.keys('*lock:k*'))));
    expect(keys.flat()).toEqual([]);
    await locks.close();
  });
});

describe('Sentinels', () => {
  const password = 'password-of-sentinel';
  let server: RedisServer;
  let sentinel: SentinelServer;
  beforeAll(async () => {
    server = await startRedis();
    sentinel = await SentinelServer.start({ password });
    await sentinel.watch('locks', server, 60_000);
  }, 300_000);
  afterAll(async () => {
    await sentinel.stop();
    await server.stop();
  });

  const connection = (): RedisOptions => {
    const { host, port } = sentinel;
    return { ...LOCKER, sentinels: [{ host, port }], name: 'locks', sentinelPassword: password };
  };

  it('may have a password of their own, and the error says so', async () => {
    expect(await bootOf({ connection: connection() })).toBeUndefined();
    const error = await bootOf({
      url: `redis+sentinel://locker:canary-secret@${sentinel.host}:${sentinel.port}/locks`,
    });
    expect(error).toMatchObject({ message: expect.stringContaining('sentinelPassword'), transient: false });
    expect(`${String((error as Error).stack)} ${String((error as Error).cause)}`).not.toContain('canary-secret');
  });

  it('that were away: the server is not sent what was asked for meanwhile', async () => {
    const locks = new Locker(redis({ connection: connection() }));
    await locks.using('before', () => undefined);
    await sentinel.kill();
    await server.restart('kept');
    for (let i = 0; i < 3; i++) {
      const tries = Array.from({ length: 50 }, (_, k) => locks.tryAcquire(`k${String(k)}`));
      for (const { status } of await Promise.allSettled(tries)) expect(status).toBe('rejected');
    }
    await sentinel.restart('kept');
    await askUntil('the locks are of use again', () => locks.using('after', () => true));
    expect(await server.administer((admin) => admin.keys('*lock:k*'))).toEqual([]);
    await locks.close();
  });
});

describe('a server or a network that is a little different', () => {
  let cluster: RedisCluster;
  let proxy: TcpProxy;
  beforeAll(async () => {
    cluster = await RedisCluster.start(1);
    const [server] = cluster.nodes as [RedisServer];
    proxy = await TcpProxy.start(server.url);
    // So that clients of the cluster come through it, too.
    await server.administer((admin) => admin.config('SET', 'cluster-announce-port', new URL(proxy.url).port));
  }, 300_000);
  afterEach(() => proxy.heal());
  afterAll(async () => {
    await proxy.close();
    await cluster.stop();
  });

  /** Has the server say something else, of the same length. */
  const say = (theirs: RegExp, ours: string): void => {
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer') return chunk;
      return Buffer.from(
        chunk.toString('latin1').replace(theirs, (text) => ours.padEnd(text.length)),
        'latin1',
      );
    });
  };

  it('Dragonfly does not tell its time in INFO: no warning of clocks', async () => {
    const warnings: string[] = [];
    say(/server_time_usec/, 'something_else__');
    expect(await bootOf({ url: proxy.url }, warnings)).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  it('Redis 7.2 names a missing right in other words than 7.0', async () => {
    const [server] = cluster.nodes as [RedisServer];
    await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '-zadd'));
    say(
      /ERR The user executing the script can't run this command or subcommand[^\r]*/,
      "ERR ACL failure in script: User locker has no permissions to run the 'zadd' command",
    );
    const error = await bootOf({ url: proxy.url });
    await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '+zadd'));
    expect(error).toMatchObject({ message: expect.stringContaining('may not run zadd') });
  });

  it('a cluster client finds out that the connection on which it listens has died in silence', async () => {
    const url = new URL(proxy.url);
    const client = new Cluster([{ host: url.hostname, port: Number(url.port) }], { redisOptions: LOCKER });
    let live = 0;
    const listener = { onWake: () => undefined, onSubscribeDenied: () => undefined };
    const channel = new WakeChannel(client, { ...listener, onSubscribed: () => live++ }, () => Promise.resolve(0));
    await askUntil('it listens', () => Promise.resolve(live === 1));
    // Everything else arrives: only what is said of channels gets lost.
    const lost = new Promise<void>((resolve) => {
      proxy.filter((_direction, chunk) => {
        if (!chunk.includes('subscribe')) return chunk;
        resolve();
        return undefined;
      });
    });
    channel.verify(performance.now() + 60_000);
    await lost;
    await proxy.heal();
    await askUntil('it listens again', () => Promise.resolve(live === 2));
    client.disconnect();
  });

  it('a cut costs one connection, and not the next one as well', async () => {
    const url = new URL(proxy.url);
    const socketTimeout = 300;
    const locks = new Locker(
      redis({ connection: { ...LOCKER, host: url.hostname, port: Number(url.port), socketTimeout } }),
    );
    await locks.using('k', () => undefined);
    const reply = proxy.dropNextReply();
    const during = locks.using('k', () => undefined);
    await reply;
    await during;
    const { accepted } = proxy;
    // As long as the time-out of the first socket would have run.
    await pause(2 * socketTimeout);
    await locks.using('k', () => undefined);
    expect(proxy.accepted).toBe(accepted);
    await locks.close();
  });
});
