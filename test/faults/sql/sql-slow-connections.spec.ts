import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { latency } from '../../support/proxy/toxics.js';
import { isGrant } from '../../../lib/backends/sql/table/lock-table.js';

const LATENCY_MS = 100;
/** More concurrent calls than there are open connections. */
const OWNERS = ['a', 'b', 'c'];

/** F25: opening a connection takes several round trips, which must not count against the lease. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: connections that are slow to open', (engine) => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);

  afterAll(() => fixture.stop());

  it.each(['acquire', 'renew'] as const)(
    '%s: a lease is measured from when a connection is available',
    async (operation) => {
      const proxy = await fixture.proxy();
      const table = await fixture.table(proxy.url);
      const getSendTime = async (owner: string): Promise<number | undefined> => {
        if (operation === 'renew') return await table.renew(owner, owner, 10_000);
        const result = await table.acquire(owner, owner, 1, 10_000);
        return isGrant(result) ? result.sent : undefined;
      };
      if (operation === 'renew') for (const owner of OWNERS) await table.acquire(owner, owner, 1, 10_000);
      proxy.add(latency({ latencyMs: LATENCY_MS }));
      const start = performance.now();
      const sent = await Promise.all(OWNERS.map(getSendTime));
      await table.close();
      expect(Math.max(...sent.map((at) => at ?? Infinity)) - start).toBeGreaterThan(LATENCY_MS);
      expect(sent).not.toContain(undefined);
    },
  );
});
