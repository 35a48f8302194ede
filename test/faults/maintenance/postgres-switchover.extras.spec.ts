import { PostgresReplication } from '../../support/servers/postgres-replication.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { now } from '../../support/timing/period.js';
import { NO_VIOLATIONS } from './history.js';
import { runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';
import { createShopTables } from './shop.js';

describe('postgres', () => {
  let servers: PostgresReplication;

  beforeAll(async () => {
    servers = await PostgresReplication.start();
    await createShopTables(servers.primary);
  }, SCENARIO_TIMEOUT_MS);

  afterAll(() => servers.stop());

  async function countPooledSessionsOnStandby(): Promise<number> {
    const selectSessions = `SELECT pid FROM pg_stat_activity WHERE query = 'SELECT count(*) FROM sale'`;
    const sessions = await servers.standby.administer((query) => query(selectSessions));
    return sessions.length;
  }

  it(
    'keeps every lock and sale in a switchover, and leaves the demoted primary',
    async () => {
      let routedAt = 0;
      let staleSessions = 0;
      const { violations, calls } = await runScenario({
        backendUrl: servers.url,
        shopUrl: servers.url,
        operate: async (startLateInstance) => {
          await servers.switchRoles();
          // Like a DNS record, the address moves late, so the instances first reconnect to the demoted primary.
          await pollUntil('both instances query the standby', async () => (await countPooledSessionsOnStandby()) >= 2);
          servers.routeToPrimary();
          routedAt = now();
          staleSessions = await countPooledSessionsOnStandby();
          startLateInstance();
        },
      });
      expect(violations).toEqual(NO_VIOLATIONS);
      const laterSales = calls.filter(({ kind, hold }) => kind === 'sale' && hold && hold.startedAt > routedAt);
      const refusedSales = laterSales.filter(({ error }) => error?.message.includes('read-only'));
      expect(refusedSales.length).toBeLessThanOrEqual(staleSessions);
    },
    SCENARIO_TIMEOUT_MS,
  );
});
