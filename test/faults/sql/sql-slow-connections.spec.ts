import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';
import { latency } from '../../support/proxy/toxics.js';
import { isGrant } from '../../../lib/backends/sql/table/lock-table.js';

const LATENCY_MS = 100;
/** More at once than there are connections yet. */
const OWNERS = ['a', 'b', 'c'];

/** F25: a connection takes several round trips to open, and a lease does not run meanwhile. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: connections that are slow to open', (engine) => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
  }, 120_000);

  afterAll(() => stage.stop());

  it.each(['acquire', 'renew'] as const)('%s: a lease is reckoned from when there was a connection', async (what) => {
    const proxy = await stage.proxy();
    const table = await stage.table(proxy.url);
    const ask = async (owner: string): Promise<number | undefined> => {
      if (what === 'renew') return await table.renew(owner, owner, 10_000);
      const answer = await table.acquire(owner, owner, 1, 10_000);
      return isGrant(answer) ? answer.sent : undefined;
    };
    if (what === 'renew') for (const owner of OWNERS) await table.acquire(owner, owner, 1, 10_000);
    proxy.add(latency({ latencyMs: LATENCY_MS }));
    const asked = performance.now();
    const sent = await Promise.all(OWNERS.map(ask));
    await table.close();
    expect(Math.max(...sent.map((at) => at ?? Infinity)) - asked).toBeGreaterThan(LATENCY_MS);
    expect(sent).not.toContain(undefined);
  });
});
