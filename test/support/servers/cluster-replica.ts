import { freePorts } from '../free-ports.js';
import { pollUntil } from '../timing/poll-until.js';
import type { RedisCluster } from './redis-cluster.js';
import { ADMIN, type RedisServer, startRedis } from './redis-server.js';
import { stopOnFailure } from './start-together.js';

/** Starts a replica of one master of a cluster, and waits until it can take over. The caller must stop it. */
export async function startClusterReplica(cluster: RedisCluster, master: RedisServer): Promise<RedisServer> {
  const [busPort = 0] = await freePorts(1);
  const replica = await startRedis({
    config: { 'cluster-enabled': 'yes', 'cluster-port': String(busPort), masterauth: ADMIN.password },
  });
  return await stopOnFailure([replica], async () => {
    const masterId = await master.administer(async (redis) => {
      await redis.config('SET', 'repl-diskless-sync-delay', '0', 'masterauth', ADMIN.password);
      await redis.call('CLUSTER', 'MEET', replica.host, replica.port, busPort);
      return await redis.cluster('MYID');
    });
    await replica.administer(async (redis) => {
      await pollUntil('the replica knows its master', async () =>
        String(await redis.cluster('NODES')).includes(masterId),
      );
      await redis.cluster('REPLICATE', masterId);
      await pollUntil('the replica is linked', async () => (await redis.info()).includes('master_link_status:up'));
    });
    // The replica asks only the masters that it knows for their votes.
    await pollUntil('the replica knows each master', async () => {
      const info = await replica.administer((redis) => redis.cluster('INFO'));
      return info.includes('cluster_slots_ok:16384');
    });
    // A master votes only for a replica that it knows.
    for (const node of cluster.nodes) {
      await pollUntil('each master knows the replica', async () => {
        const replicas = await node.administer((redis) => redis.cluster('REPLICAS', masterId));
        return (replicas as string[]).length === 1;
      });
    }
    return replica;
  });
}
