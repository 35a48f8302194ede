import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import driver, { type Client } from 'cassandra-driver';
import { cassandra, lockTableCql } from '../../../../lib/backends/cassandra/index.js';
import { type BackendFixture, describeLockBackend } from '../../../../lib/testing/index.js';
import { listBusyKeys } from '../../../support/clients/cassandra-residue.js';
import { createCassandraClient, keyspaceOf } from '../../../support/clients/with-cassandra.js';
import { CassandraCluster } from '../../../support/servers/cassandra-cluster.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';

// One rule locks 1,000 keys, which needs thousands of Paxos rounds on three nodes that share the machine.
jest.setTimeout(180_000);

describe.each([
  { topology: 'one node', leaseMs: 1_000, start: () => startServer('cassandra') },
  { topology: 'three nodes', leaseMs: 2_000, start: () => CassandraCluster.start() },
])('$topology', ({ leaseMs, start }) => {
  const table = `conformance_${randomUUID().slice(0, 8)}`;
  let server: Server;
  let admin: Client;

  beforeAll(async () => {
    server = await start();
    const url = server instanceof CassandraCluster ? server.nodes[0].url : server.url;
    admin = createCassandraClient(url);
    await admin.execute(lockTableCql(keyspaceOf(url), table));
  }, 300_000);

  afterAll(async () => {
    await admin.execute(`DROP TABLE ${table}`);
    await admin.shutdown();
    await server.stop();
  }, 60_000);

  /** The rules share one table, because a schema change takes longer than most rules. */
  async function deleteRows(): Promise<void> {
    const options = { prepare: true, consistency: driver.types.consistencies.quorum };
    for (const { id } of (await admin.execute(`SELECT id FROM ${table}`, [], options)).rows)
      await admin.execute(`DELETE FROM ${table} WHERE id = ? IF EXISTS`, [id], options);
  }

  describeLockBackend('cassandra', () =>
    Promise.resolve<BackendFixture>({
      leaseMs,
      open: () => cassandra({ url: server.url, table }),
      residue: async () => (await listBusyKeys(admin, table)).length,
      close: deleteRows,
    }),
  );
});
