import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, type RedisOptions } from 'ioredis';
import { redis } from '../../../lib/backends/redis/index.js';
import { WakeChannel } from '../../../lib/backends/redis/wake-channel.js';
import { Locker } from '../../../lib/core/index.js';
import { describeLockBackend } from '../../../lib/testing/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { listLeftoverKeys } from '../../support/clients/leftover-keys.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { thirdInQuickRun } from '../../support/rounds.js';
import { SentinelServer } from '../../support/servers/sentinel-server.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { allowWarnings } from '../../support/allow-warnings.js';

// ioredis adds a listener to its socket with every disconnect(), and the number of those in an outage depends on timing.
allowWarnings(/^MaxListenersExceededWarning .* close listeners added to \[Socket\]/);

/** Runs the startup check that LockModule runs. Returns its error, if any. */
async function getStartupError(options: Parameters<typeof redis>[0], warnings: string[] = []): Promise<unknown> {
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

describe('a single address that enforces slots, like a one-node cluster and several hosted services', () => {
  let cluster: RedisCluster;
  let server: RedisServer;
  beforeAll(async () => {
    cluster = await RedisCluster.start(1);
    [server] = cluster.nodes as [RedisServer];
  }, 300_000);
  afterAll(() => cluster.stop());

  it('acquires, renews and releases many keys in the same event loop tick', async () => {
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
        residue: async () => (await listLeftoverKeys(server)).length,
      };
    },
    thirdInQuickRun(2),
  );
});

describe('a cluster', () => {
  let cluster: RedisCluster;
  beforeAll(async () => {
    cluster = await RedisCluster.start();
  }, 300_000);
  afterAll(() => cluster.stop());

  it('runs the startup checks of a single server on every master', async () => {
    const [, , last] = cluster.nodes as [RedisServer, RedisServer, RedisServer];
    const warnings: string[] = [];
    expect([await getStartupError({ url: cluster.url }, warnings), warnings]).toEqual([undefined, []]);
    await last.administer((admin) => admin.config('SET', 'maxmemory-policy', 'allkeys-lru'));
    await last.administer((admin) => admin.config('SET', 'maxmemory', '100mb'));
    expect(await getStartupError({ url: cluster.url }, warnings)).toBeUndefined();
    await last.administer((admin) => admin.config('SET', 'maxmemory', '0'));
    expect(warnings).toEqual([expect.stringContaining('allkeys-lru')]);
  });

  it('reports rejected credentials', async () => {
    const error = await getStartupError({ url: withPassword(cluster.url, 'canary-secret') });
    expect(error).toMatchObject({ message: expect.stringContaining('rejected the credentials'), transient: false });
    expect(`${String((error as Error).stack)} ${String((error as Error).cause)}`).not.toContain('canary-secret');
  });

  it('is rejected if the URL is for a single server', async () => {
    const [node] = cluster.nodes as [RedisServer];
    const error = await getStartupError({ url: node.url });
    expect(error).toMatchObject({ message: expect.stringContaining('redis+cluster://'), transient: false });
  });

  it('does not receive the requests that failed during its outage', async () => {
    const locks = new Locker(redis({ url: cluster.url }));
    await locks.using('before', () => undefined);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (let i = 0; i < 3; i++) {
      const attempts = Array.from({ length: 50 }, (_, k) => locks.tryAcquire(`k${String(k)}`));
      for (const { status } of await Promise.allSettled(attempts)) expect(status).toBe('rejected');
    }
    await Promise.all(cluster.nodes.map((node) => node.restart('kept')));
    await pollUntil('the cluster is available again', () => locks.using('after', () => true));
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

  it('can have their own password, and the error names the option', async () => {
    expect(await getStartupError({ connection: connection() })).toBeUndefined();
    const error = await getStartupError({
      url: `redis+sentinel://locker:canary-secret@${sentinel.host}:${sentinel.port}/locks`,
    });
    expect(error).toMatchObject({ message: expect.stringContaining('sentinelPassword'), transient: false });
    expect(`${String((error as Error).stack)} ${String((error as Error).cause)}`).not.toContain('canary-secret');
  });

  it.each(['', '/1'])('are not mistaken for a server in redis://sentinel%s', async (database) => {
    const error = await getStartupError({ url: `redis://:${password}@${sentinel.host}:${sentinel.port}${database}` });
    expect(error).toMatchObject({ message: expect.stringContaining('redis+sentinel://'), transient: false });
  });

  it('after their outage, the server does not receive the requests that failed in the meantime', async () => {
    const locks = new Locker(redis({ connection: connection() }));
    await locks.using('before', () => undefined);
    await sentinel.kill();
    await server.restart('kept');
    for (let i = 0; i < 3; i++) {
      const attempts = Array.from({ length: 50 }, (_, k) => locks.tryAcquire(`k${String(k)}`));
      for (const { status } of await Promise.allSettled(attempts)) expect(status).toBe('rejected');
    }
    await sentinel.restart('kept');
    await pollUntil('locks are available again', () => locks.using('after', () => true));
    expect(await server.administer((admin) => admin.keys('*lock:k*'))).toEqual([]);
    await locks.close();
  });
});

describe('differences between servers and networks', () => {
  let cluster: RedisCluster;
  let proxy: TcpProxy;
  beforeAll(async () => {
    cluster = await RedisCluster.start(1);
    const [server] = cluster.nodes as [RedisServer];
    proxy = await TcpProxy.start(server.url);
    // Routes cluster clients through the proxy too.
    await server.administer((admin) => admin.config('SET', 'cluster-announce-port', new URL(proxy.url).port));
  }, 300_000);
  afterEach(() => proxy.heal());
  afterAll(async () => {
    await proxy.close();
    await cluster.stop();
  });

  /** Replaces text in the server's replies, padded to the same length. */
  const rewriteReplies = (pattern: RegExp, replacement: string): void => {
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer') return chunk;
      return Buffer.from(
        chunk.toString('latin1').replace(pattern, (text) => replacement.padEnd(text.length)),
        'latin1',
      );
    });
  };

  it('does not warn about clocks if INFO has no server time, as on Dragonfly', async () => {
    const warnings: string[] = [];
    rewriteReplies(/server_time_usec/, 'something_else__');
    expect(await getStartupError({ url: proxy.url }, warnings)).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  it('recognises the Redis 7.2 wording of a missing privilege', async () => {
    const [server] = cluster.nodes as [RedisServer];
    await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '-zadd'));
    const oldWording = "ERR The user executing the script can't run this command or subcommand";
    const newWording = "ERR ACL failure in script: User locker has no permissions to run the 'zadd' command";
    // The script returns the error in a bulk string, whose length changes.
    const reword = (reply: string, text: string): string => {
      const reworded = text.replaceAll(oldWording, newWording);
      return reworded === text ? reply : `$${String(reworded.length)}\r\n${reworded}`;
    };
    proxy.filter((_, chunk) => Buffer.from(chunk.toString('latin1').replace(/\$\d+\r\n([^\r]*)/g, reword), 'latin1'));
    const error = await getStartupError({ url: proxy.url });
    await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '+zadd'));
    expect(error).toMatchObject({ message: expect.stringContaining('not allowed to run zadd') });
  });

  it('detects that the subscriber connection of a cluster client has died silently', async () => {
    const url = new URL(proxy.url);
    const client = new Cluster([{ host: url.hostname, port: Number(url.port) }], { redisOptions: LOCKER });
    let subscriptions = 0;
    const listener = { onWake: () => undefined, onSubscribeDenied: () => undefined };
    const channel = new WakeChannel(client, { ...listener, onSubscribed: () => subscriptions++ }, () =>
      Promise.resolve(0),
    );
    await pollUntil('the channel is subscribed', () => Promise.resolve(subscriptions === 1));
    // Drops only the traffic about subscriptions.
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
    await pollUntil('the channel is subscribed again', () => Promise.resolve(subscriptions === 2));
    client.disconnect();
  });

  it('does not apply the socket timeout of a broken connection to the next connection', async () => {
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
    const { acceptedCount: accepted } = proxy;
    // Outlasts the timeout of the first socket.
    await pause(2 * socketTimeout);
    await locks.using('k', () => undefined);
    expect(proxy.acceptedCount).toBe(accepted);
    await locks.close();
  });
});
