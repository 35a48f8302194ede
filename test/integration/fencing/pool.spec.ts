import type { DataSource } from 'typeorm';
import { fencedTransaction } from '../../../lib/backends/typeorm/index.js';
import { Gate } from '../nest/gate.js';
import { FencingFixture, createLocker, createStock } from './fencing.fixture.js';

/** One pool has a connection timeout, and the other waits indefinitely. */
const POOLS = [
  ['postgres', { max: 1, connectionTimeoutMillis: 300 }, { code: 'LOCK_BACKEND', outcome: 'not-applied' }],
  ['mariadb', { connectionLimit: 1 }, { code: 'LOCK_LOST', reason: 'maxHold' }],
] as const;

describe.each(POOLS)('a fenced transaction on an exhausted %s pool', (engine, extra, expected) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open({ extra });
  }, 120_000);
  afterAll(() => fixture.stop());

  it('fails when the pool times out or the lease is lost, and returns a connection that arrives later', async () => {
    const { key } = await createStock(dataSource);
    const gate = new Gate();
    const other = dataSource.transaction(() => gate.pass());
    await gate.entered;
    const work = createLocker().using(key, { maxHold: '1s' }, (lease) =>
      fencedTransaction(dataSource, lease, () => Promise.resolve()),
    );
    await expect(work).rejects.toMatchObject(expected);
    if (engine === 'postgres')
      await expect(work).rejects.toThrow(/No connection became available in the DataSource's pool/);
    gate.open();
    await other;
    expect(await dataSource.query('SELECT 1')).toHaveLength(1);
  });
});
