import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { Locker } from '../../../../lib/core/index.js';
import { redis } from '../../../../lib/backends/redis/index.js';
import type { NodeRedis } from '../../../../lib/backends/redis/client/node-redis.client.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { leftovers } from '../../../support/clients/leftovers.js';
import { RedisPool } from '../../../support/servers/redis-pool.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { AT_ONCE, everyThird } from '../../../support/rounds.js';

const servers = new RedisPool();
afterAll(() => servers.stop());

describeLockBackend(
  'redis, through clients that the user made, with a key prefix',
  async () => {
    const server = await servers.take();
    await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '~app:*'));
    const clients: Redis[] = [];
    return {
      open: () => {
        const client = new Redis(server.url, { keyPrefix: 'app:' });
        clients.push(client);
        return redis({ client });
      },
      close: async () => {
        await Promise.all(clients.map((client) => client.quit()));
        await servers.giveBack(server);
      },
      residue: () =>
        server.administer(async (admin) => (await admin.keys('*')).filter((key) => !key.includes(':floor')).length),
    };
  },
  everyThird(0, AT_ONCE),
);

describeLockBackend(
  'redis, least rights, through clients of node-redis',
  async () => {
    const server = await servers.take();
    const clients: NodeRedis[] = [];
    return {
      open: () => {
        const client = createClient({ url: server.url });
        client.on('error', () => undefined);
        void client.connect();
        clients.push(client);
        return redis({ client });
      },
      close: async () => {
        await Promise.all(clients.map((client) => client.close()));
        await servers.giveBack(server);
      },
      residue: async () => (await leftovers(server)).length,
    };
  },
  everyThird(1, AT_ONCE),
);

it('has marks, whichever client it was given', async () => {
  const ioredis = new Redis({ lazyConnect: true });
  for (const client of [ioredis, createClient()]) expect(redis({ client }).marks).toBeDefined();
  ioredis.disconnect();
});

describe('the connections of a Redis backend', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis();
  }, 120_000);
  afterAll(() => server.stop());

  const connected = (): Promise<number> =>
    server.administer(async (admin) => String(await admin.client('LIST')).split('user=locker').length - 1);

  it('are two, however many locks are held and waited for, and none when it is closed', async () => {
    const [one, two] = [new Locker(redis({ url: server.url })), new Locker(redis({ url: server.url }))];
    const keys = Array.from({ length: 200 }, (_, i) => `k${String(i)}`);
    const held = await Promise.all(keys.map((key) => one.acquire(key)));
    const waiting = Promise.all(keys.map((key) => two.acquire(key)));
    await two.tryAcquire('something to be answered last');
    expect(await connected()).toBe(4);
    await Promise.all(held.map((lease) => lease.release()));
    await Promise.all((await waiting).map((lease) => lease.release()));
    expect(await connected()).toBe(4);
    await Promise.all([one.close(), two.close({ drain: 0 })]);
    expect(await connected()).toBe(0);
  });

  it('are of no use while the client that the user gave is in a transaction: that is an error, not "busy"', async () => {
    const client = new Redis(server.adminUrl);
    const locks = new Locker(redis({ client }));
    await client.multi({ pipeline: false });
    await expect(locks.tryAcquire('k')).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      message: expect.stringContaining('transaction'),
    });
    await client.discard();
    await locks.using('k', { wait: 0 }, () => undefined);
    await locks.close();
    await client.quit();
  });

  it('of a client that the user gave stay open when the locks are closed', async () => {
    const client = new Redis(server.url);
    const locks = new Locker(redis({ client }));
    await locks.using('k', () => undefined);
    await locks.close();
    expect(await client.ping()).toBe('PONG');
    expect(await connected()).toBe(1);
    await client.quit();
  });
});
