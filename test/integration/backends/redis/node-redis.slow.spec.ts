import { createClient as createClient6 } from 'redis';
import { createClient as createClient4 } from 'redis-4';
import { createClient as createClient5 } from 'redis-5';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { type LockBackend, Locker, LockOptionsError } from '../../../../lib/core/index.js';
import { runNode } from '../../../support/processes/run-node.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';

let server: RedisServer;
beforeAll(async () => {
  server = await startRedis();
}, 120_000);
afterAll(() => server.stop());

it.each(['redis-4', 'redis-5', 'redis'])(
  'the process exits after close() with a client of the package %s',
  async (name) => {
    const result = await runNode(['test/integration/backends/redis/node-redis.child.mjs', name, server.adminUrl]);
    expect(result).toEqual({ code: 0, output: '' });
  },
  60_000,
);

it('accepts a node-redis 4 client that was created without options', () => {
  expect(redis({ client: createClient4() }).name).toBe('redis');
});

describe('a node-redis 6 client with `keyPrefix`', () => {
  it.each(['app:', Buffer.from('app:')])('is refused, also in a quorum: %p', (keyPrefix) => {
    const client = createClient6({ url: server.url, keyPrefix });
    const others = [{ url: 'redis://127.0.0.1:1' }, { url: 'redis://127.0.0.1:2' }];

    expect(() => redis({ client })).toThrow(LockOptionsError);
    expect(() => redisQuorum([{ client }, ...others])).toThrow("`client.duplicate({ keyPrefix: '' })`");
  });

  it('keeps its Redis keys after the fix that the error names', async () => {
    const client = createClient6({ url: server.adminUrl, keyPrefix: 'app:' });
    const locker = new Locker(redis({ client: client.duplicate({ keyPrefix: '' }) }));
    const keys = await locker.using('order', () => server.administer((admin) => admin.keys('*lock:order')));
    await locker.close();
    expect(keys).toEqual(['lock:order']);
  });
});

describe('a client with `legacyMode`', () => {
  const takeLock = async (backend: LockBackend): Promise<string> => {
    const locker = new Locker(backend);
    try {
      return await locker.using('legacy', () => 'done');
    } finally {
      await locker.close();
    }
  };

  it('is refused on node-redis 4', () => {
    const client = createClient4({ url: server.adminUrl, legacyMode: true });

    expect(() => redis({ client })).toThrow(LockOptionsError);
    expect(() => redis({ client })).toThrow(/`legacyMode`.*Pass `url`/);
  });

  it('works as a duplicate without the option', async () => {
    const client = createClient4({ url: server.adminUrl, legacyMode: true }).duplicate({ legacyMode: false });
    await client.connect();

    expect(await takeLock(redis({ client }))).toBe('done');
    await client.quit();
  });

  it.each([
    ['5', (options: object) => createClient5(options)],
    ['6', (options: object) => createClient6(options)],
  ])('works on node-redis %s, which ignores the option', async (_, createClient) => {
    const client = await createClient({ url: server.adminUrl, legacyMode: true }).connect();

    expect(await takeLock(redis({ client }))).toBe('done');
    await client.close();
  });
});
