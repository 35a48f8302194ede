import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { Locker } from '../../../../lib/core/index.js';
import { redis } from '../../../../lib/backends/redis/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { listLeftoverKeys } from '../../../support/clients/leftover-keys.js';
import { RedisPool } from '../../../support/servers/redis-pool.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { CONCURRENT_RUNNER, thirdInQuickRun } from '../../../support/rounds.js';
import { withSpecTimeouts } from '../../../support/timing/spec-timeouts.js';

const servers = new RedisPool();
afterAll(() => servers.stop());

describeLockBackend(
  'redis, user-provided ioredis clients with a key prefix',
  async () => {
    const server = await servers.acquire();
    await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '~app:*'));
    const clients: Redis[] = [];
    return {
      open: () => {
        const client = new Redis(server.url, { keyPrefix: 'app:' });
        clients.push(client);
        return withSpecTimeouts(redis({ client }));
      },
      close: async () => {
        await Promise.all(clients.map((client) => client.quit()));
        await servers.release(server);
      },
      residue: () =>
        server.administer(async (admin) => (await admin.keys('*')).filter((key) => !key.includes(':floor')).length),
    };
  },
  thirdInQuickRun(0, CONCURRENT_RUNNER),
);

describeLockBackend(
  'redis, minimal privileges, node-redis clients',
  async () => {
    const server = await servers.acquire();
    const clients: { close(): Promise<unknown> }[] = [];
    return {
      open: () => {
        const client = createClient({ url: server.url });
        client.on('error', () => undefined);
        void client.connect();
        clients.push(client);
        return withSpecTimeouts(redis({ client }));
      },
      close: async () => {
        await Promise.all(clients.map((client) => client.close()));
        await servers.release(server);
      },
      residue: async () => (await listLeftoverKeys(server)).length,
    };
  },
  thirdInQuickRun(1, CONCURRENT_RUNNER),
);

it('supports marks with both ioredis and node-redis clients', async () => {
  const ioredis = new Redis({ lazyConnect: true });
  for (const client of [ioredis, createClient()]) expect(redis({ client }).marks).toBeDefined();
  ioredis.disconnect();
});

describe('redis: connections', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis();
  }, 120_000);
  afterAll(() => server.stop());

  const countConnections = (): Promise<number> =>
    server.administer(async (admin) => String(await admin.client('LIST')).split('user=locker').length - 1);

  it('opens two per backend regardless of the number of holders and waiters, and closes them on close()', async () => {
    const [one, two] = [new Locker(redis({ url: server.url })), new Locker(redis({ url: server.url }))];
    const keys = Array.from({ length: 200 }, (_, i) => `k${String(i)}`);
    const held = await Promise.all(keys.map((key) => one.acquire(key)));
    const waiting = Promise.all(keys.map((key) => two.acquire(key)));
    await two.tryAcquire('last request');
    expect(await countConnections()).toBe(4);
    await Promise.all(held.map((lease) => lease.release()));
    await Promise.all((await waiting).map((lease) => lease.release()));
    expect(await countConnections()).toBe(4);
    await Promise.all([one.close(), two.close({ drain: 0 })]);
    expect(await countConnections()).toBe(0);
  });
});
