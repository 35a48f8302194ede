import { createClient as createClient5 } from 'redis';
import { createClient as createClient4 } from 'redis-4';
import { createClient as createClient6 } from 'redis-6';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { type LockBackend, Locker, LockOptionsError } from '../../../../lib/core/index.js';
import { runNode } from '../../../support/processes/run-node.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';

let server: RedisServer;
beforeAll(async () => {
  server = await startRedis();
}, 120_000);
afterAll(() => server.stop());

it.each(['redis-4', 'redis', 'redis-6'])(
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
  let warnings: string[];
  const onWarning = (message: string): void => void warnings.push(message);
  beforeEach(() => {
    warnings = [];
  });

  it('causes a warning that names the fix, and keeps its Redis keys', async () => {
    const client = await createClient6({ url: server.adminUrl, keyPrefix: 'app:' }).connect();
    const locker = new Locker(redis({ client, onWarning }));
    const keys = await locker.using('order', () => server.administer((admin) => admin.keys('*lock:order')));
    await locker.close();
    await client.close();
    expect(keys).toEqual(['lock:order']);
    expect(warnings).toEqual([expect.stringMatching(/keyPrefix "app:".*`connection`/)]);
  });

  it('causes the warning in a quorum, and for a prefix that is a Buffer', () => {
    const client = createClient6({ socket: { port: server.port }, keyPrefix: Buffer.from('app:') });
    redisQuorum([{ client }, { url: 'redis://127.0.0.1:1' }, { url: 'redis://127.0.0.1:2' }], { onWarning });
    expect(warnings).toEqual([expect.stringContaining('keyPrefix "app:"')]);
  });

  it('causes no warning after either fix', () => {
    redis({ client: createClient6({ url: server.url }), onWarning });
    redis({ connection: { port: server.port, keyPrefix: 'app:' }, onWarning });
    expect(warnings).toEqual([]);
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

  it('is accepted in a quorum, whose other servers can form the majority', () => {
    const client = createClient4({ url: server.adminUrl, legacyMode: true });

    expect(() =>
      redisQuorum([{ client }, { url: 'redis://127.0.0.1:1' }, { url: 'redis://127.0.0.1:2' }]),
    ).not.toThrow();
  });
});
