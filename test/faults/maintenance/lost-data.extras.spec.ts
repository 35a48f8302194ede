import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

describe('the maintenance scenario', () => {
  let server: RedisServer;

  beforeAll(async () => {
    server = await startRedis();
  });

  afterAll(() => server.stop());

  it(
    'detects an operation that loses the data of the backend',
    async () => {
      const { violations } = await runScenario({
        backendUrl: server.url,
        operate: async (startLateInstance) => {
          await server.administer((redis) => redis.flushall());
          startLateInstance();
        },
      });
      expect(violations.twoHolders).not.toEqual([]);
      expect(violations.lostLeases).toContain('report');
      expect(violations.repeatedTasks).toContain('seed');
      expect(violations.wrongSales).toEqual([]);
    },
    SCENARIO_TIMEOUT_MS,
  );
});
