import * as ioredis from 'ioredis';
import * as ioredis5 from 'ioredis-5';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import { redis } from '../../../lib/backends/redis/index.js';
import { openRedis } from '../../../lib/backends/redis/redis.options.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { REDIS_DRIVERS, RedisClients } from '../../support/clients/redis-clients.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { ADMIN, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const REPLICA_ERROR = { code: 'LOCK_BACKEND', transient: true, message: expect.stringContaining('read-only replica') };

describe('redis: the address leads to a read-only replica', () => {
  let master: RedisServer;
  let replica: RedisServer;
  const cleanups: (() => unknown)[] = [];

  beforeAll(async () => {
    master = await startRedis({ config: { 'repl-diskless-sync-delay': '0' } });
    replica = await startRedis({ config: { replicaof: `${master.host} ${master.port}`, masterauth: ADMIN.password } });
    await pollUntil('the replica is linked', async () =>
      (await replica.administer((admin) => admin.info('replication'))).includes('master_link_status:up'),
    );
  }, 300_000);

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  afterAll(() => Promise.all([replica.stop(), master.stop()]));

  function createLocker(backend: LockBackend, operationTimeout = 5_000): Locker {
    const locks = new Locker(backend, { operationTimeout });
    cleanups.push(() => locks.close());
    return locks;
  }

  async function startProxy(): Promise<TcpProxy> {
    const proxy = await TcpProxy.start(replica.url);
    cleanups.push(() => proxy.close());
    return proxy;
  }

  describe.each([
    ['ioredis 5', ioredis5 as unknown as Ioredis],
    ['ioredis 6', ioredis],
  ])('%s', (_name, driver) => {
    it('names the cause at startup and in calls', async () => {
      const locks = createLocker(openRedis({ url: replica.url }, driver));
      await Promise.all([
        expect(locks.ping()).rejects.toMatchObject(REPLICA_ERROR),
        expect(locks.tryAcquire('order')).rejects.toMatchObject(REPLICA_ERROR),
      ]);
    });

    it('resends a request until the address leads to the master', async () => {
      const proxy = await startProxy();
      const locks = createLocker(openRedis({ url: proxy.url }, driver), 20_000);
      const ping = locks.ping();
      await pollUntil('the request was rejected twice', async () => proxy.acceptedCount > 2);
      proxy.retarget(master.url);
      await expect(ping).resolves.toBeUndefined();
    });
  });

  it.each(REDIS_DRIVERS)('resends a request with a client of %s, which itself stays on the replica', async (driver) => {
    const proxy = await startProxy();
    const clients = new RedisClients();
    cleanups.push(() => clients.close());
    const locks = createLocker(redis({ client: await clients.connect(driver, proxy.url) }), 20_000);

    const result = locks.using('item', { wait: 0 }, () => 'done');
    await pollUntil('the request was rejected twice', async () => proxy.acceptedCount > 3);
    proxy.retarget(master.url);

    expect(await result).toBe('done');
  });
});
