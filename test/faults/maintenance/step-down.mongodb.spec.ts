import { MongodbReplicaSet } from '../../support/servers/mongodb-replica-set.js';
import { withMongodb } from '../../support/servers/mongodb-server.js';
import { NO_VIOLATIONS } from './history.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

describe('a MongoDB replica set', () => {
  let replicaSet: MongodbReplicaSet;

  beforeAll(async () => {
    replicaSet = await MongodbReplicaSet.start();
  }, SCENARIO_TIMEOUT_MS);

  afterAll(() => replicaSet.stop());

  it(
    'keeps every lock when the primary steps down',
    async () => {
      const { violations } = await runScenario({
        backendUrl: replicaSet.url,
        // The members share one machine, and each write waits for a majority.
        orderIntervalMs: 250,
        operate: async (startLateInstance) => {
          const primary = await replicaSet.primary();
          await withMongodb(primary.adminUrl, (client) => client.db('admin').command({ replSetStepDown: 60 }));
          await replicaSet.successorOf(primary);
          startLateInstance();
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
    },
    SCENARIO_TIMEOUT_MS,
  );
});
