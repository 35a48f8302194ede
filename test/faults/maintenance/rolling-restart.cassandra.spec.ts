import { backendFromUrl } from '../../support/clients/backend-from-url.js';
import { CassandraCluster } from '../../support/servers/cassandra-cluster.js';
import { NO_VIOLATIONS } from './history.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

describe('three Cassandra nodes', () => {
  let cluster: CassandraCluster;

  beforeAll(async () => {
    cluster = await CassandraCluster.start();
    const tableCreator = await backendFromUrl(cluster.url);
    await tableCreator.ping();
    await tableCreator.close?.();
  }, SCENARIO_TIMEOUT_MS);

  afterAll(() => cluster.stop());

  it(
    'keep every lock in a rolling restart',
    async () => {
      const { violations } = await runScenario({
        backendUrl: cluster.url,
        // The nodes share one machine, and each request is a Paxos round.
        orderIntervalMs: 250,
        operate: async (startLateInstance) => {
          for (const node of cluster.nodes) {
            await node.shutDown();
            if (node === cluster.nodes[0]) startLateInstance();
            await node.restart('kept');
            await cluster.untilAllUp();
          }
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
    },
    2 * SCENARIO_TIMEOUT_MS,
  );
});
