import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { DataSource } from 'typeorm';
import { fencedTransaction, plainTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { detached } from '../../../../../lib/core/index.js';
import { FencingFixture, createLocker, createStock } from '../../../../support/fencing/fencing.fixture.js';
import { Gate } from '../../../../support/gate.js';

/** One pool has a timeout, which also limits the time to connect. The other waits until `maxHold` ends the lease. */
const POOLS = [
  ['postgres', { max: 1, connectionTimeoutMillis: 2_500 }, '1m', { code: 'LOCK_BACKEND', outcome: 'not-applied' }],
  ['mariadb', { connectionLimit: 1 }, '1s', { code: 'LOCK_LOST', reason: 'maxHold' }],
] as const;

describe.each(POOLS)('a fenced transaction on an exhausted %s pool', (engine, extra, maxHold, expected) => {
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
    const work = createLocker().using(key, { maxHold }, (lease) =>
      fencedTransaction(dataSource, lease, () => Promise.resolve()),
    );
    await expect(work).rejects.toMatchObject(expected);
    if (engine === 'postgres')
      await expect(work).rejects.toThrow(
        /No connection became available in the DataSource's pool.*smaller than the pool/,
      );
    gate.open();
    await other;
    expect(await dataSource.query('SELECT 1')).toHaveLength(1);
  });

  it('does not wait forever for a plain transaction that needs its connection', async () => {
    const work = jest.fn(() => Promise.resolve());
    const now = performance.now.bind(performance);
    await createLocker().using('outer', { lease: '5m' }, (lease) =>
      fencedTransaction(dataSource, lease, async () => {
        const inner = detached(() => plainTransaction(dataSource, work));
        await setImmediate();
        // The wait has begun. This skips to its end, without ending the lease.
        const clock = jest.spyOn(performance, 'now').mockImplementation(() => now() + 30_000);
        await expect(inner.finally(() => clock.mockRestore())).rejects.toMatchObject({
          code: 'LOCK_BACKEND',
          message: expect.stringContaining('No connection became available'),
        });
      }),
    );
    expect(work).not.toHaveBeenCalled();
    expect(await dataSource.query('SELECT 1')).toHaveLength(1);
  });
});
