import type { DataSource } from 'typeorm';
import { fencedTransaction } from '../../../lib/backends/typeorm/index.js';
import { currentLease, findCurrentLease, type Lease, StaleTokenError } from '../../../lib/core/index.js';
import { guard } from '../../../lib/fencing/index.js';
import { createLocker, FencingFixture, readFences } from '../../support/fencing/fencing.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';

describe('the fencing check in a call with several keys', () => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  let count = 0;

  beforeAll(async () => {
    fixture = await FencingFixture.start('postgres');
    dataSource = await fixture.open();
  }, 120_000);

  afterAll(() => fixture.stop());

  describe.each<[string, (lease: Lease) => Promise<void>]>([
    ['fencedTransaction()', (lease) => fencedTransaction(dataSource, lease, () => Promise.resolve())],
    [
      'guard()',
      (lease) =>
        dataSource.transaction((manager) => {
          const execute = async (sql: string, values: unknown[]) =>
            (await manager.queryRunner!.query(sql, values, true)).affected ?? 0;
          return guard(lease, execute, { engine: 'postgres' });
        }),
    ],
  ])('with %s', (_, check) => {
    const createKeys = (): [string, string] => [`account${++count}:from`, `account${count}:to`];
    const readFencedKeys = async () => (await readFences(dataSource, `account${count}:`)).map((row) => row.storeKey);

    it.each([0, 1])('rejects currentLease() if a newer holder has written under key %i', async (index) => {
      const keys = createKeys();
      await createLocker().using(keys, async () => {
        // Each Locker has its own backend, whose tokens follow the clock.
        await pollUntil('the clock has passed the tokens', () =>
          Promise.resolve(BigInt(Date.now()) * 1000n > currentLease().token + 1000n),
        );
        await check(await createLocker().acquire(keys[index]!));
        await expect(check(currentLease())).rejects.toThrow(StaleTokenError);
        await expect(check(findCurrentLease()!)).rejects.toThrow(StaleTokenError);
      });
    });

    it('checks only the key of a lease that was chosen by key', async () => {
      const keys = createKeys();
      await createLocker().using(keys, async (leases) => {
        await check(currentLease(keys[1]));
        await check(leases.of(keys[1]));
      });
      expect(await readFencedKeys()).toEqual([keys[1]]);
    });

    it('checks neither the keys of an enclosing call nor a key that was released early', async () => {
      const [from, to] = createKeys();
      const locker = createLocker();
      await locker.using(`${from}:outer`, () =>
        locker.using([from, to], async (leases) => {
          await leases.of(from).release();
          await check(currentLease());
        }),
      );
      expect(await readFencedKeys()).toEqual([to]);
    });
  });
});
