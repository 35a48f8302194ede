import { DataSource } from 'typeorm';
import { fencedUpdate } from '../../../../../lib/backends/typeorm/index.js';
import { StaleTokenError } from '../../../../../lib/core/index.js';
import { FencingFixture, acquireOlderAndNewer, Stock } from '../../../../support/fencing/fencing.fixture.js';

/** Simulates a lagging replica with a second server that receives no updates. */
describe.each(['postgres', 'mariadb'] as const)('fencedUpdate on %s with a lagging replica', (engine) => {
  let master: FencingFixture;
  let replica: FencingFixture;

  beforeAll(async () => {
    [master, replica] = await Promise.all([FencingFixture.start(engine), FencingFixture.start(engine)]);
  }, 120_000);

  afterAll(() => Promise.all([master, replica].map((fixture) => fixture.stop())));

  it('rejects a stale holder even if the replica has no newer token', async () => {
    for (const fixture of [master, replica]) {
      await (await fixture.open()).getRepository(Stock).insert({ id: 1, sold: 0 });
    }
    const dataSource = new DataSource({
      type: engine,
      replication: { master: { url: master.url }, slaves: [{ url: replica.url }] },
      entities: [Stock],
    });
    await dataSource.initialize();
    try {
      const { manager } = dataSource;
      const { older, newer } = await acquireOlderAndNewer('stock:1');
      expect(await fencedUpdate(manager, Stock, newer, { id: 1 }, { sold: 1 })).toBe(1);
      expect(await manager.findOneByOrFail(Stock, { id: 1 })).toMatchObject({ sold: 0 });
      await expect(fencedUpdate(manager, Stock, older, { id: 1 }, { sold: 9 })).rejects.toThrow(StaleTokenError);
    } finally {
      await dataSource.destroy();
    }
  });
});
