/* A proxy imitates a firewall that has forgotten the open connections. New connections work. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const ADVICE = /Pass `url` instead.*`socketTimeout` only on a client that serves nothing but locks/;

let server: RedisServer;
let proxy: TcpProxy;
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  server = await startRedis();
  proxy = await TcpProxy.start(server.adminUrl);
}, 120_000);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

afterAll(async () => {
  await proxy.close();
  await server.stop();
});

function createIoredis(options: { socketTimeout?: number } = {}): Redis {
  const client = new Redis(proxy.url, options).on('error', () => undefined);
  cleanups.push(() => client.disconnect());
  return client;
}

async function createNodeRedis() {
  const client = createClient({ url: proxy.url }).on('error', () => undefined);
  cleanups.push(() => client.destroy());
  return await client.connect();
}

async function connectAndFreeze(backend: LockBackend): Promise<Locker> {
  const locker = new Locker(backend);
  cleanups.push(() => locker.close({ drain: 0 }));
  await pollUntil('Redis replies', () => locker.ping().then(() => true));

  proxy.freeze();
  return locker;
}

it.each([
  ['ioredis', createIoredis],
  ['node-redis', createNodeRedis],
])("recommends a URL if the user's %s client gets no reply", async (_, create) => {
  const locker = await connectAndFreeze(redis({ client: await create() }));

  await expect(locker.tryAcquire('order')).rejects.toMatchObject({
    message: expect.stringMatching(ADVICE),
    transient: true,
    outcome: 'unknown',
  });
});

it('recommends a URL for a client in a quorum', async () => {
  const others = await Promise.all([startRedis(), startRedis()]);
  cleanups.push(() => Promise.all(others.map((other) => other.stop())));
  const backend = redisQuorum([{ client: createIoredis() }, ...others.map(({ url }) => ({ url }))]);
  const locker = await connectAndFreeze(backend);
  await others[0].kill();

  await expect(locker.tryAcquire('order')).rejects.toMatchObject({ cause: { message: expect.stringMatching(ADVICE) } });
});

it('does not recommend a URL to a user who has passed one', async () => {
  const locker = await connectAndFreeze(redis({ url: proxy.url }));
  const cut = proxy.blackhole('both');
  cleanups.push(() => cut.remove());

  await expect(locker.tryAcquire('order')).rejects.toMatchObject({ message: expect.not.stringContaining('`url`') });
});

it.each([
  ['a URL', () => redis({ url: proxy.url })],
  ['an ioredis client with `socketTimeout`', () => redis({ client: createIoredis({ socketTimeout: 2_000 }) })],
])('replaces the dead connection of %s', async (name, createBackend) => {
  const locker = await connectAndFreeze(createBackend());

  await expect(locker.using(name, { wait: '20s' }, () => 'done')).resolves.toBe('done');
});
