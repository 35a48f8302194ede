// Imitates Amazon ElastiCache: a real server refuses the login, and a proxy gives that reply the service's wording.

import * as ioredis from 'ioredis';
import * as ioredis5 from 'ioredis-5';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import { openRedis } from '../../../lib/backends/redis/redis.options.js';
import { Locker } from '../../../lib/core/index.js';
import { latency } from '../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer } from '../../support/servers/redis-server.js';
import { getFailure, untilLocking } from '../credentials/failures.js';

let cluster: RedisCluster;
let server: RedisServer;
let proxy: TcpProxy;
let locker: Locker;

beforeAll(async () => {
  cluster = await RedisCluster.start(1);
  [server] = cluster.nodes as [RedisServer];
  proxy = await TcpProxy.start(server.url);
  proxy.add(latency({ latencyMs: 5 }));
}, 300_000);
afterEach(() => locker.close());
afterAll(async () => {
  await proxy.close();
  await cluster.stop();
});

async function switchLogins(state: 'on' | 'off'): Promise<void> {
  await server.administer((admin) => admin.call('ACL', 'SETUSER', LOCKER.username, state));
}

describe.each<[string, string, Ioredis]>([
  ['ioredis 5', 'redis', ioredis5 as unknown as Ioredis],
  ['ioredis 5', 'redis+cluster', ioredis5 as unknown as Ioredis],
  ['ioredis 6', 'redis', ioredis],
  ['ioredis 6', 'redis+cluster', ioredis],
])('with %s and %s://', (_name, scheme, driver) => {
  it.each([
    'ERR service is not available',
    'ERR IAM Authentication service is not available.',
    'ERR Exceeded limit of IAM Authentication requests',
  ])('"%s" is an outage that passes', async (reply) => {
    proxy.filter((_direction, chunk) => {
      return Buffer.from(chunk.toString('latin1').replace(/WRONGPASS [^\r]*/, reply), 'latin1');
    });
    await switchLogins('off');
    locker = new Locker(openRedis({ url: proxy.url.replace('redis', scheme), credentials: () => LOCKER }, driver));

    const outage = { transient: true, message: expect.stringContaining('Try again shortly') };
    await expect(locker.ping()).rejects.toMatchObject(outage);
    expect(await getFailure(locker)).toMatchObject(outage);

    await switchLogins('on');
    await untilLocking(locker);
  });
});
