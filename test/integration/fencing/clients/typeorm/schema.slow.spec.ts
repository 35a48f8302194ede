import { DataSource } from 'typeorm';
import {
  CreateFences1767225600001,
  fenceEntity,
  type FenceRow,
  fencedTransaction,
} from '../../../../../lib/backends/typeorm/index.js';
import { FencingFixture, createLocker, FIXTURE_ENGINES } from '../../../../support/fencing/fencing.fixture.js';

class OtherName1767225600002 extends CreateFences1767225600001 {
  override readonly name = 'OtherName1767225600002';
  protected override readonly table = 'other_fences';
}

describe.each(FIXTURE_ENGINES)('the migration of the fence table on %s', (engine) => {
  let fixture: FencingFixture;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine, { tables: false });
  }, 120_000);

  afterAll(() => fixture.stop());

  it.each([
    [undefined, CreateFences1767225600001],
    ['other_fences', OtherName1767225600002],
  ])('creates a table that matches the entity, and drops it on revert (%s)', async (table, migration) => {
    const admin = fixture.server && { url: fixture.server.adminUrl };
    const options = { ...admin, entities: [fenceEntity(engine, table)], migrations: [migration] };
    const dataSource = await new DataSource(fixture.options(options)).initialize();
    await dataSource.runMigrations();
    const { upQueries } = await dataSource.driver.createSchemaBuilder().log();
    expect(upQueries.map(({ query }) => query)).toEqual([]);

    const lease = await createLocker().acquire('ключ');
    await fencedTransaction(dataSource, lease, { table }, () => Promise.resolve());
    const rows = await dataSource.getRepository<FenceRow>('Fence').findBy({ resource: 'ключ' });
    expect(rows).toEqual([{ resource: 'ключ', backend: 'memory', token: lease.token, raised: 1n }]);

    await dataSource.undoLastMigration();
    const runner = dataSource.createQueryRunner();
    expect(await runner.hasTable(table ?? 'nestjs_locked_fences')).toBe(false);
    await runner.release();
    await dataSource.destroy();
  });
});
