import { MariadbReplication } from '../../support/servers/mariadb-replication.js';
import { NO_VIOLATIONS } from './history.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';
import { createShopTables } from './shop.js';

describe('mariadb', () => {
  let servers: MariadbReplication;

  beforeAll(async () => {
    servers = await MariadbReplication.start();
    await createShopTables(servers.primary);
  }, SCENARIO_TIMEOUT_MS);

  afterAll(() => servers.stop());

  it(
    'keeps every lock and sale in a switchover that leaves the old connections open',
    async () => {
      const { violations } = await runScenario({
        backendUrl: servers.url,
        shopUrl: servers.url,
        operate: async (startLateInstance) => {
          await servers.switchOver();
          startLateInstance();
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
    },
    SCENARIO_TIMEOUT_MS,
  );
});
