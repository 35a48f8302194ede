import { createPool } from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { type Lease, StaleTokenError } from '../../../../../lib/core/index.js';
import * as fencing from '../../../../../lib/fencing/index.js';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { acquireOlderAndNewer, createLocker } from '../../../../support/fencing/leases.fixture.js';
import { Gate } from '../../../../support/gate.js';

const idle = (): Promise<void> => Promise.resolve();

describe.each(ENGINES)('the fencing check of TypeORM on %s', (engine) => {
  const bank = useBank(engine);
  let dataSource: DataSource;

  async function open(options: object = {}): Promise<void> {
    const extra = engine === 'mysql' ? { allowPublicKeyRetrieval: true } : {};
    dataSource = await new DataSource({
      type: engine,
      url: bank.url,
      extra,
      ...options,
    }).initialize();
  }

  afterEach(() => dataSource.destroy());

  it('lets serializable transactions on unrelated keys overlap, in a small table', async () => {
    await open();
    const rows = Array.from({ length: 100 }, (_, i) => `('key:${i}', 'memory', 0, 0)`);
    await bank.query(`INSERT INTO nestjs_locked_fences VALUES ${rows.join()}`);
    await bank.query(`ANALYZE ${engine === 'postgres' ? '' : 'TABLE'} nestjs_locked_fences`);
    const manyKeys = Array.from({ length: 90 }, (_, i) => `key:${i + 10}`);
    const calls = [];
    // Each transaction begins while the earlier ones are open.
    for (const keys of [manyKeys, ['key:1'], ['key:2', 'key:3'], ['key:20:new'], ['key:21:new']]) {
      const gate = new Gate();
      const leases = await createLocker().acquire(keys);
      calls.push({
        gate,
        done: fencedTransaction(dataSource, leases, { isolation: 'SERIALIZABLE' }, () => gate.pass()),
      });
      await gate.entered;
    }
    for (const { gate } of calls) gate.open();
    expect(await Promise.allSettled(calls.map(({ done }) => done))).toEqual(calls.map(() => ({ status: 'fulfilled' })));
  });

  it('rejects a stale key in the last batch of a large set, and changes no row', async () => {
    await open();
    const stale = await createLocker().acquire(Array.from({ length: 250 }, (_, i) => `key:${1_000 + i}`));
    await bank.query(`INSERT INTO nestjs_locked_fences VALUES ('key:1249', 'memory', ${2n ** 62n}, 0)`);
    await expect(fencedTransaction(dataSource, stale, idle)).rejects.toMatchObject({
      code: 'LOCK_STALE_TOKEN',
      key: 'key:1249',
    });
    expect(await bank.query('SELECT 1 FROM nestjs_locked_fences')).toHaveLength(1);
  });

  if (engine !== 'postgres') {
    describe.each<[string, (lease: Lease) => Promise<void>]>([
      ['fencedTransaction()', (lease) => fencedTransaction(dataSource, lease, idle)],
      [
        'guard()',
        (lease) =>
          dataSource.transaction(({ queryRunner }) => {
            const execute = async (sql: string, values: string[]) =>
              (await queryRunner!.query(sql, values, true)).affected ?? 0;
            return fencing.guard(lease, execute, { engine });
          }),
      ],
    ])('with %s', (_, check) => {
      it.each([
        ['utf8', 'tag:😀'],
        ['latin1', 'city:Zürich'],
      ])('uses the same row as a registered client, with the charset %s and the key %s', async (charset, key) => {
        await open({ charset });
        const { older, newer } = await acquireOlderAndNewer(key);
        const pool = createPool(bank.url.replace(/\?.*/, ''));
        await fencing.fencedTransaction(fencing.mysql2Transactions(pool), newer, idle);
        await pool.end();
        await expect(check(older)).rejects.toThrow(StaleTokenError);
      });

      it('gives different rows to keys that latin1 cannot tell apart', async () => {
        await open({ charset: 'latin1' });
        for (const key of ['city:東京', 'city:大阪', 'city:q¬']) await check(await createLocker().acquire(key));
        expect(await bank.query('SELECT 1 FROM nestjs_locked_fences')).toHaveLength(3);
      });
    });
  }
});
