import { startClusterReplica } from '../../support/servers/cluster-replica.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import type { RedisServer } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { NO_VIOLATIONS } from './history.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

/** The fixture's short timeout would let a busy machine cause a failover. This is the default of Redis. */
const CONFIG = { 'cluster-node-timeout': '15000' };

describe('Redis Cluster', () => {
  let cluster: RedisCluster;
  let replica: RedisServer | undefined;

  beforeEach(async () => {
    cluster = await RedisCluster.start(3, CONFIG);
  }, SCENARIO_TIMEOUT_MS);

  afterEach(() => Promise.all([cluster.stop(), replica?.stop()]));

  async function moveToNextNode(key: string): Promise<void> {
    const slot = await cluster.getSlot(key);
    const owner = await cluster.getSlotOwner(slot);
    const next = cluster.nodes[(cluster.nodes.indexOf(owner) + 1) % cluster.nodes.length]!;
    await cluster.moveSlot(slot, owner, next);
  }

  it(
    'keeps every lock in CLUSTER FAILOVER',
    async () => {
      const master = await cluster.getSlotOwner(await cluster.getSlot('lock:report'));
      const successor = await startClusterReplica(cluster, master);
      replica = successor;
      const { violations } = await runScenario({
        backendUrl: cluster.url,
        operate: async (startLateInstance) => {
          await successor.administer(async (redis) => {
            await redis.cluster('FAILOVER');
            await pollUntil('the replica is a master', async () => (await redis.role())[0] === 'master');
          });
          startLateInstance();
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
    },
    SCENARIO_TIMEOUT_MS,
  );

  it(
    'keeps every lock while the slots of the held keys move',
    async () => {
      const { violations } = await runScenario({
        backendUrl: cluster.url,
        operate: async (startLateInstance) => {
          for (const key of ['lock:report', 'lock:item', 'lock:seed']) await moveToNextNode(key);
          startLateInstance();
          for (const node of cluster.nodes) {
            const heldKeys = await node.administer((redis) => redis.keys('lock:order:*'));
            expect(heldKeys).not.toEqual([]);
            for (const key of heldKeys) await moveToNextNode(key);
          }
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
    },
    SCENARIO_TIMEOUT_MS,
  );
});
