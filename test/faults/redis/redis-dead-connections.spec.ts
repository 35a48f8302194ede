/* A proxy imitates a firewall that has forgotten the open connections. New connections work. */
import { redis, type RedisTarget } from '../../../lib/backends/redis/index.js';
import { Locker } from '../../../lib/core/index.js';
import { REDIS_DRIVERS, RedisClients } from '../../support/clients/redis-clients.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

let server: RedisServer;

beforeAll(async () => {
  server = await startRedis();
}, 120_000);

afterAll(() => server.stop());

it.concurrent.each(['a URL', ...REDIS_DRIVERS])('keeps a lease, and serves further calls, with %s', async (name) => {
  const proxy = await TcpProxy.start(server.url);
  const clients = new RedisClients();
  const target: RedisTarget =
    name === 'a URL' ? { url: proxy.url } : { client: await clients.connect(name, proxy.url) };
  const locker = new Locker(redis(target));
  const getExpiry = (): Promise<number> => server.administer((admin) => admin.pexpiretime(`lock:${name}`));

  try {
    await pollUntil('Redis replies', () => locker.ping().then(() => true));
    const lease = await locker.acquire(name);
    proxy.freeze();
    const expiry = await getExpiry();

    await pollUntil('the lease is renewed or lost', async () => (await getExpiry()) > expiry || lease.signal.aborted);

    expect(lease.signal.aborted).toBe(false);
    await lease.release();
    await expect(locker.using(name, () => 'done')).resolves.toBe('done');
  } finally {
    await locker.close({ drain: 0 });
    await clients.close();
    await proxy.close();
  }
});
