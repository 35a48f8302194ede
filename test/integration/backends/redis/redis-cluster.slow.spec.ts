import { redis } from '../../../../lib/backends/redis/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { thirdInQuickRun } from '../../../support/rounds.js';
import { RedisCluster } from '../../../support/servers/redis-cluster.js';
import { listLeftoverKeys } from '../../../support/clients/leftover-keys.js';
import { withSpecTimeouts } from '../../../support/timing/spec-timeouts.js';

describe('redis on a cluster', () => {
  let cluster: RedisCluster;

  beforeAll(async () => {
    cluster = await RedisCluster.start();
  }, 300_000);
  afterAll(() => cluster.stop());

  it('supports marks', () => {
    expect(redis({ url: cluster.url }).marks).toBeDefined();
  });

  describeLockBackend(
    'redis, three masters, minimal privileges',
    async () => {
      await Promise.all(cluster.nodes.map((node) => node.administer((admin) => admin.flushall())));
      return {
        // On a cluster, the backend rejects a key that contains } but has no hash tag.
        open: () => withSpecTimeouts(redis({ url: cluster.url, keyOf: (key) => `lock:${encodeURIComponent(key)}` })),
        close: () => Promise.resolve(),
        residue: async () => (await Promise.all(cluster.nodes.map(listLeftoverKeys))).flat().length,
      };
    },
    thirdInQuickRun(1),
  );
});
