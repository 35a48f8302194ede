import * as ioredis5 from 'ioredis-5';
import { openRedis } from '../../../../lib/backends/redis/redis.options.js';
import type { Ioredis } from '../../../../lib/backends/redis/client/client.source.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { listLeftoverKeys } from '../../../support/clients/leftover-keys.js';
import { RedisCluster } from '../../../support/servers/redis-cluster.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { thirdInQuickRun } from '../../../support/rounds.js';
import { withSpecTimeouts } from '../../../support/timing/spec-timeouts.js';

const driver = ioredis5 as unknown as Ioredis;

describe('ioredis 5', () => {
  let server: RedisServer;
  let cluster: RedisCluster;
  beforeAll(async () => {
    [server, cluster] = await Promise.all([startRedis(), RedisCluster.start()]);
  }, 300_000);
  afterAll(() => Promise.all([server.stop(), cluster.stop()]));

  describeLockBackend('redis, minimal privileges, ioredis 5', async () => {
    await server.administer((admin) => admin.flushall());
    return {
      open: () => withSpecTimeouts(openRedis({ url: server.url }, driver)),
      close: () => Promise.resolve(),
      residue: async () => (await listLeftoverKeys(server)).length,
    };
  });

  describeLockBackend(
    'redis, three masters, ioredis 5',
    async () => {
      await Promise.all(cluster.nodes.map((node) => node.administer((admin) => admin.flushall())));
      return {
        open: () =>
          withSpecTimeouts(openRedis({ url: cluster.url, keyOf: (key) => `lock:${encodeURIComponent(key)}` }, driver)),
        close: () => Promise.resolve(),
        residue: async () => (await Promise.all(cluster.nodes.map(listLeftoverKeys))).flat().length,
      };
    },
    thirdInQuickRun(2),
  );
});
