import { ZookeeperEnsemble } from '../../support/servers/zookeeper-ensemble.js';
import { NO_VIOLATIONS } from './history.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

describe('a ZooKeeper ensemble', () => {
  let ensemble: ZookeeperEnsemble;

  beforeAll(async () => {
    ensemble = await ZookeeperEnsemble.start();
  }, SCENARIO_TIMEOUT_MS);

  afterAll(() => ensemble.stop());

  it(
    'keeps every lock in a rolling restart that ends with the leader',
    async () => {
      const { violations } = await runScenario({
        backendUrl: ensemble.url,
        operate: async (startLateInstance) => {
          const leader = await ensemble.leader();
          const followers = ensemble.servers.filter((server) => server !== leader);
          for (const server of [...followers, leader]) {
            await server.shutDown();
            if (server === leader) startLateInstance();
            await server.restart('kept');
            await ensemble.untilAllServing();
          }
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
    },
    SCENARIO_TIMEOUT_MS,
  );
});
