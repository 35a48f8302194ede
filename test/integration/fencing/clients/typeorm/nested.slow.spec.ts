import { setTimeout as sleep } from 'node:timers/promises';
import type { DataSource } from 'typeorm';
import { currentTransaction, fencedTransaction, plainTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { findCurrentTransaction } from '../../../../../lib/fencing/clients/typeorm/current-transaction.js';
import { detached, type Lease, LockUsageError } from '../../../../../lib/core/index.js';
import {
  FencingFixture,
  createLocker,
  sell,
  readSold,
  createStock,
  FIXTURE_ENGINES,
} from '../../../../support/fencing/fencing.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';

describe.each(FIXTURE_ENGINES)('nested transactions on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  let lease: Lease;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open();
    lease = await createLocker().acquire('nested');
  }, 120_000);

  afterAll(() => fixture.stop());

  const outer = {
    fencedTransaction: (work: () => Promise<void>) => fencedTransaction(dataSource, lease, work),
    plainTransaction: (work: () => Promise<void>) => plainTransaction(dataSource, work),
  };

  it.each(['fencedTransaction', 'plainTransaction'] as const)('rejects a new transaction inside %s', async (name) => {
    const call = outer[name](async () => {
      for (const inner of Object.values(outer)) {
        const attempt = inner(() => Promise.resolve());
        await expect(attempt).rejects.toThrow(LockUsageError);
        await expect(attempt).rejects.toThrow(
          /lock would be released before the outer transaction commits.*currentTransaction/,
        );
      }
    });
    // Only a fenced transaction fails with a refusal that it has caught.
    const failure = name === 'fencedTransaction' ? refusalOf('fencing-refused-call') : undefined;
    expect([await call.catch((error: unknown) => error)]).toMatchObject([failure]);
  });

  it("rejects a new transaction if the DataSource's manager is already in one, as with typeorm-transactional", async () => {
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();
    const patched = Object.create(dataSource, { manager: { value: runner.manager } }) as DataSource;
    await expect(fencedTransaction(patched, lease, () => Promise.resolve())).rejects.toThrow(LockUsageError);
    await runner.rollbackTransaction();
    await runner.release();
  });

  it('allows a nested transaction on another DataSource', async () => {
    const other = await FencingFixture.start('sqlite');
    const otherDataSource = await other.open();
    await fencedTransaction(dataSource, lease, async (manager) => {
      await fencedTransaction(otherDataSource, lease, async (inner) => {
        expect(currentTransaction()).toBe(inner);
      });
      expect(currentTransaction()).toBe(manager);
    });
    await other.stop();
  });

  if (engine === 'sqlite') {
    it('rejects a detached transaction, also behind one on another DataSource, because it would wait forever', async () => {
      const other = await FencingFixture.start('sqlite');
      const otherDataSource = await other.open();
      const inner = () => outer.plainTransaction(() => Promise.resolve());
      await outer.fencedTransaction(async () => {
        await expect(detached(inner)).rejects.toThrow(LockUsageError);
        await expect(detached(() => plainTransaction(otherDataSource, inner))).rejects.toThrow(LockUsageError);
      });
      await other.stop();
    });
  }

  it('joins the outer transaction through currentTransaction()', async () => {
    const { id, key } = await createStock(dataSource);
    const held = await createLocker().acquire(key);
    const inner = async (): Promise<void> => sell(id)(currentTransaction());
    await fencedTransaction(dataSource, held, async (manager) => {
      expect(currentTransaction()).toBe(manager);
      await inner();
      await sleep(1);
      await inner();
    });
    expect(await readSold(dataSource, id)).toBe(2);
    const failed = fencedTransaction(dataSource, held, async () => {
      await inner();
      throw new Error('no');
    });
    await expect(failed).rejects.toThrow('no');
    expect(await readSold(dataSource, id)).toBe(2);
  });

  it('has no current transaction outside the callback, or in a task that outlives it', async () => {
    expect(findCurrentTransaction()).toBeUndefined();
    expect(() => currentTransaction()).toThrow(LockUsageError);
    let late: Promise<unknown> | undefined;
    await plainTransaction(dataSource, async () => {
      late = sleep(50).then(() => findCurrentTransaction());
    });
    expect(await late).toBeUndefined();
  });
});
