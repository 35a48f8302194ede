import { cassandra, lockTableCql } from 'nestjs-locked/cassandra';
import { Locker } from 'nestjs-locked/core';
import { listBusyKeys } from '../../../support/clients/cassandra-residue.js';
import { keyspaceOf, withCassandra } from '../../../support/clients/with-cassandra.js';
import { CassandraCluster } from '../../../support/servers/cassandra-cluster.js';
import { CassandraServer } from '../../../support/servers/cassandra-server.js';
import { stopOnFailure } from '../../../support/servers/start-together.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { defineBackend } from './backend-kind.js';

async function createTable({ url }: CassandraServer): Promise<void> {
  await withCassandra(url, (client) => client.execute(lockTableCql(keyspaceOf(url))));
}

export const cassandraBackend = defineBackend<CassandraServer>({
  ...{ name: 'cassandra', leaseMs: 1_000, hasProxy: true, usesCompareAndSwap: true },
  start: async () => {
    const server = await CassandraServer.start();
    await stopOnFailure([server], () => createTable(server));
    return server;
  },
  url: ({ url }) => url,
  server: (server) => server,
  residue: ({ url }) => withCassandra(url, listBusyKeys),
  prepare: createTable,
});

const WARM_UP_LOCKS = 60;

/** A new node needs seconds for its first lightweight transactions, which is longer than the lease. */
async function warmUp({ url }: CassandraCluster): Promise<void> {
  const locks = new Locker(cassandra({ url }));
  let count = 0;
  const lockOnce = (): Promise<boolean> => locks.using('warm-up', () => ++count >= WARM_UP_LOCKS);
  try {
    await pollUntil('the nodes have warmed up', lockOnce, 60_000);
  } finally {
    await locks.close();
  }
}

/** The node that the last injection killed. */
const deadNodes = new WeakMap<CassandraCluster, CassandraServer>();

/** Three nodes with a quorum of two. The driver discovers the nodes' own addresses, so it would bypass a proxy. */
export const cassandraClusterBackend = defineBackend<CassandraCluster>({
  ...{ name: 'cassandra', leaseMs: 2_000, hasProxy: false, isVariant: true, usesCompareAndSwap: true },
  start: async () => {
    const cluster = await CassandraCluster.start();
    await stopOnFailure([cluster], () => createTable(cluster.nodes[0]).then(() => warmUp(cluster)));
    return cluster;
  },
  url: ({ url }) => url,
  residue: async ({ nodes }) => {
    let keys: string[] = [];
    // A scan of the table times out until the cluster has noticed the dead node.
    const scan = async (): Promise<boolean> => Array.isArray((keys = await withCassandra(nodes[0].url, listBusyKeys)));
    await pollUntil('the lock table can be scanned', scan, 60_000);
    return keys;
  },
  disruptions: {
    // Cassandra has no leader, so two nodes are killed in turn. A node stays dead until the next injection, so the final
    // checks of a run must pass without it.
    F44: async (cluster) => {
      const dead = deadNodes.get(cluster);
      if (dead) {
        await dead.restart('kept');
        await cluster.untilAllUp();
      }
      const victim = cluster.nodes[dead === cluster.nodes[1] ? 2 : 1];
      deadNodes.set(cluster, victim);
      await victim.kill();
      // Until then, a contended write can wait for the dead node and time out.
      return () => cluster.untilNoticedDown(victim);
    },
  },
});
