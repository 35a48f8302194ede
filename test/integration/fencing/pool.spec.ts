import type { DataSource } from 'typeorm';
import { fencedTransaction } from '../../../lib/backends/typeorm/index.js';
import { Gate } from '../nest/gate.js';
import { FencedStage, newLocker, someStock } from './fenced.stage.js';

/** A pool that gives up by itself, and one that never does. */
const POOLS = [
  ['postgres', { max: 1, connectionTimeoutMillis: 300 }, { code: 'LOCK_BACKEND', outcome: 'not-applied' }],
  ['mariadb', { connectionLimit: 1 }, { code: 'LOCK_LOST', reason: 'maxHold' }],
] as const;

describe.each(POOLS)('a pool of %s whose connections all are in transactions', (engine, extra, expected) => {
  let stage: FencedStage;
  let dataSource: DataSource;

  beforeAll(async () => {
    stage = await FencedStage.start(engine);
    dataSource = await stage.open({ extra });
  }, 120_000);
  afterAll(() => stage.stop());

  it('is what a guarded transaction names, or it ends with its lease; a connection that comes later goes back', async () => {
    const { key } = await someStock(dataSource);
    const gate = new Gate();
    const other = dataSource.transaction(() => gate.pass());
    await gate.entered;
    const work = newLocker().using(key, { maxHold: '1s' }, (lease) =>
      fencedTransaction(dataSource, lease, () => Promise.resolve()),
    );
    await expect(work).rejects.toMatchObject(expected);
    if (engine === 'postgres') await expect(work).rejects.toThrow(/pool of database connections gave none/);
    gate.open();
    await other;
    expect(await dataSource.query('SELECT 1')).toHaveLength(1);
  });
});
