import { lockTableCql } from 'nestjs-locked/cassandra';
import { listBusyKeys } from '../../../support/clients/cassandra-residue.js';
import { keyspaceOf, withCassandra } from '../../../support/clients/with-cassandra.js';
import { CassandraCluster } from '../../../support/servers/cassandra-cluster.js';
import { CassandraServer } from '../../../support/servers/cassandra-server.js';
import { stopOnFailure } from '../../../support/servers/start-together.js';
import { defineBackend } from './backend-kind.js';

const createTable = ({ url }: CassandraServer): Promise<void> =>
  withCassandra(url, async (client) => void (await client.execute(lockTableCql(keyspaceOf(url)))));

export const cassandraBackend = defineBackend<CassandraServer>({
  ...{ name: 'cassandra', leaseMs: 1_000, hasProxy: true },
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

let killedNodes = 0;

/** Three nodes with a quorum of two. The driver discovers the nodes' own addresses, so it would bypass a proxy. */
export const cassandraClusterBackend = defineBackend<CassandraCluster>({
  ...{ name: 'cassandra', leaseMs: 2_000, hasProxy: false, isVariant: true },
  start: async () => {
    const cluster = await CassandraCluster.start();
    await stopOnFailure([cluster], () => createTable(cluster.nodes[0]));
    return cluster;
  },
  url: ({ url }) => url,
  residue: ({ nodes }) => withCassandra(nodes[0].url, listBusyKeys),
  disruptions: {
    // Cassandra has no leader, so the nodes are killed in turn.
    F44: async (cluster) => {
      const node = cluster.nodes[killedNodes++ % cluster.nodes.length]!;
      await node.kill();
      return async () => {
        await node.restart('kept');
        await cluster.untilAllUp();
      };
    },
  },
});
