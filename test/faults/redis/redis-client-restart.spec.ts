// A restart of Redis without its data, for a backend that opens its connections from the application's client.
import { Cluster } from 'ioredis';
import { redis, type RedisTarget } from '../../../lib/backends/redis/index.js';
import { Locker } from '../../../lib/core/index.js';
import { REDIS_DRIVERS, RedisClients } from '../../support/clients/redis-clients.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilPinged } from './until-pinged.js';

const STOCK = { appendonly: 'no', save: '' };

async function expectRecovery(target: RedisTarget, servers: readonly RedisServer[]): Promise<void> {
  const warnings: string[] = [];
  const locker = new Locker(redis({ ...target, onWarning: (message) => warnings.push(message) }));

  const findServer = async (): Promise<RedisServer | undefined> => {
    const keys = await Promise.all(servers.map((server) => server.administer((admin) => admin.keys('lock:order'))));
    return servers[keys.findIndex(({ length }) => length > 0)];
  };

  try {
    await locker.ping();
    const lease = await locker.acquire('order', { lease: '10m' });
    const server = (await findServer())!;
    await untilPinged(server);

    // The server has no persistence. Its files only keep its place in a cluster.
    await server.restart('kept');
    await pollUntil('the lock is restored or lost', async () => lease.signal.aborted || Boolean(await findServer()));

    expect(lease.signal.aborted).toBe(false);
    await expect(locker.tryAcquire('free')).rejects.toThrow('has restarted');
    expect(warnings).toEqual([expect.stringContaining('has restarted')]);
    expect(await lease.release()).toEqual({ released: true });
  } finally {
    await locker.close({ drain: 0 });
  }
}

it.each(REDIS_DRIVERS)('restores a lock and pauses new ones, with a client of %s', async (driver) => {
  const server = await startRedis({ config: STOCK });
  const clients = new RedisClients();

  try {
    await expectRecovery({ client: await clients.connect(driver, server.url) }, [server]);
  } finally {
    await clients.close();
    await server.stop();
  }
});

it('restores a lock and pauses new ones, with a cluster client', async () => {
  const cluster = await RedisCluster.start(2, STOCK);
  const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
  const client = new Cluster(nodes, { redisOptions: LOCKER, lazyConnect: true });

  try {
    await expectRecovery({ client }, cluster.nodes);
  } finally {
    await cluster.stop();
  }
}, 90_000);
