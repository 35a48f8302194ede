import type { DataSource, EntityManager } from 'typeorm';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { UnitOfWork } from '../../../../../lib/fencing/transaction/scope/unit-of-work.js';
import { findSurvivors } from '../../../../support/collect-garbage.js';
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

    expect(await findSurvivors([unit])).toHaveLength(0);
    await expect(manager.queryRunner?.query('SELECT 1')).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });
});
