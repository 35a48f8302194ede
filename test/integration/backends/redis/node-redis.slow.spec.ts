import { createClient as createClient4 } from 'redis-4';
import { createClient as createClient6 } from 'redis-6';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { Locker } from '../../../../lib/core/index.js';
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
