import { DataSource } from 'typeorm';
import { fencedUpdate } from '../../../lib/backends/typeorm/index.js';
import { StaleTokenError } from '../../../lib/core/index.js';
import { FencedStage, rivals, Stock } from './fenced.stage.js';

/** Two servers of which nothing reaches the second: as a replica that lags. */
describe.each(['postgres', 'mariadb'] as const)('fencedUpdate on %s with a replica that lags', (engine) => {
  let master: FencedStage;
  let replica: FencedStage;

  beforeAll(async () => {
    [master, replica] = await Promise.all([FencedStage.start(engine), FencedStage.start(engine)]);
  }, 120_000);

  afterAll(() => Promise.all([master, replica].map((stage) => stage.stop())));

  it('a stale holder is told so, whatever the replica says', async () => {
    for (const stage of [master, replica]) {
      await (await stage.open()).getRepository(Stock).insert({ id: 1, sold: 0 });
    }
    const dataSource = new DataSource({
      type: engine,
      replication: { master: { url: master.url }, slaves: [{ url: replica.url }] },
      entities: [Stock],
    });
    await dataSource.initialize();
    try {
      const { manager } = dataSource;
      const { older, newer } = await rivals('stock:1');
      expect(await fencedUpdate(manager, Stock, newer, { id: 1 }, { sold: 1 })).toBe(1);
      expect(await manager.findOneByOrFail(Stock, { id: 1 })).toMatchObject({ sold: 0 });
      await expect(fencedUpdate(manager, Stock, older, { id: 1 }, { sold: 9 })).rejects.toThrow(StaleTokenError);
    } finally {
      await dataSource.destroy();
    }
  });
});
