import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { DataSource, EntityManager } from 'typeorm';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { UnitOfWork } from '../../../../../lib/fencing/transaction/scope/unit-of-work.js';
import { createLocker, createStock, FencingFixture } from '../../../../support/fencing/fencing.fixture.js';

describe('the query runner of an ended transaction', () => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start('postgres');
    dataSource = await fixture.open();
  }, 120_000);
  afterAll(() => fixture.stop());

  it('does not keep the unit of work alive, and still refuses a late query', async () => {
    const { key } = await createStock(dataSource);
    const keep = (manager: EntityManager) =>
      Promise.resolve({ manager, unit: new WeakRef(UnitOfWork.current() as UnitOfWork) });
    const { manager, unit } = await createLocker().using(key, (lease) => fencedTransaction(dataSource, lease, keep));

    await setImmediate();
    setFlagsFromString('--expose-gc');
    (runInNewContext('gc') as () => void)();

    expect(unit.deref()).toBeUndefined();
    await expect(manager.queryRunner?.query('SELECT 1')).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });
});
