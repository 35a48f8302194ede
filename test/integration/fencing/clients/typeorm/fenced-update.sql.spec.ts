import { type DataSource, EntitySchema, In, MoreThan } from 'typeorm';
import { fencedUpdate, plainTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { currentLease, LockUsageError, StaleTokenError } from '../../../../../lib/core/index.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import {
  FencingFixture,
  createLocker,
  acquireOlderAndNewer,
  readSold,
  createStock,
  FIXTURE_ENGINES,
  Stock,
} from '../../../../support/fencing/fencing.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';

describe.each(FIXTURE_ENGINES)('fencedUpdate on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  const warnings = captureWarnings();

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open();
  }, 120_000);

  afterAll(() => fixture.stop());

  it('allows repeated writes by the holder, and rejects a stale token after a newer write', async () => {
    const { id, key } = await createStock(dataSource);
    const { older, newer } = await acquireOlderAndNewer(key);
    const { manager } = dataSource;
    expect(await fencedUpdate(manager, Stock, older, { id }, { sold: 1 })).toBe(1);
    expect(await fencedUpdate(manager, Stock, newer, { id }, { sold: 2 })).toBe(1);
    expect(await fencedUpdate(manager, Stock, newer, { id }, { sold: 2 })).toBe(1);
    await expect(fencedUpdate(manager, Stock, older, { id }, { sold: 9 })).rejects.toThrow(StaleTokenError);
    await expect(
      plainTransaction(dataSource, (inside) => fencedUpdate(inside, Stock, older, { id }, { sold: 9 })),
    ).rejects.toThrow(StaleTokenError);
    expect(await readSold(dataSource, id)).toBe(2);
    const { fence } = await manager.findOneByOrFail(Stock, { id });
    expect(BigInt(fence!)).toBe(newer.token);
  });

  it('counts an update that changes no value, even if the driver reports only changed rows', async () => {
    const flags = engine === 'mariadb' ? { flags: ['-FOUND_ROWS'] } : {};
    const counting = await fixture.open(flags);
    const { id, key } = await createStock(counting);
    const { older, newer } = await acquireOlderAndNewer(key);
    for (let times = 0; times < 2; times++) {
      expect(await fencedUpdate(counting.manager, Stock, newer, { id }, { sold: 1 })).toBe(1);
    }
    await expect(fencedUpdate(counting.manager, Stock, older, { id }, { sold: 1 })).rejects.toThrow(StaleTokenError);
  });

  it('returns 0 if no row matches', async () => {
    const lease = await createLocker().acquire('missing');
    expect(await fencedUpdate(dataSource.manager, Stock, lease, { id: -1 }, { sold: 1 })).toBe(0);
    const inside = plainTransaction(dataSource, (manager) =>
      fencedUpdate(manager, Stock, lease, { id: -1 }, { sold: 1 }),
    );
    expect(await inside).toBe(0);
  });

  it('returns 0 if a matching row is inserted right after the UPDATE', async () => {
    const observed = await fixture.open();
    const lease = await createLocker().acquire('late');
    let inserted: { id: number } | undefined;
    observed.subscribers.push({
      afterQuery: async ({ query }: { query: string }) => {
        if (/^UPDATE/i.test(query)) inserted ??= await createStock(dataSource);
      },
    });
    const where = { sold: 0, id: MoreThan((await createStock(dataSource)).id) };
    expect(await fencedUpdate(observed.manager, Stock, lease, where, { sold: 1 })).toBe(0);
    expect(await readSold(dataSource, inserted!.id)).toBe(0);
  });

  it('accepts find operators in the condition and SQL expressions in the changes', async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    const changes = { sold: () => 'sold + 5' };
    expect(await fencedUpdate(dataSource.manager, Stock, lease, { id: In([id]) }, changes)).toBe(1);
    expect(await readSold(dataSource, id)).toBe(5);
  });

  it('refuses a call that has several keys if none was chosen', async () => {
    const { id, key } = await createStock(dataSource);
    const update = () => fencedUpdate(dataSource.manager, Stock, currentLease(), { id }, { sold: 1 });
    const call = createLocker().using(['cart:1', key], update);
    await expect(call).rejects.toMatchObject(refusalOf('fencing-ambiguous-token'));
    expect(await readSold(dataSource, id)).toBe(0);
  });

  it('warns instead if `strict` allows that, and stores the token of the last key', async () => {
    const { id, key } = await createStock(dataSource);
    await createLocker({ strict: { allow: ['fencing-ambiguous-token'] } }).using(['cart:1', key], async (leases) => {
      await fencedUpdate(dataSource.manager, Stock, currentLease(key), { id }, { sold: 1 });
      expect(warnings).toEqual([]);
      for (const sold of [2, 3]) await fencedUpdate(dataSource.manager, Stock, currentLease(), { id }, { sold });
      const { fence } = await dataSource.manager.findOneByOrFail(Stock, { id });
      expect(BigInt(fence!)).toBe(leases.of(key).token);
    });
    // All engines share the call site, which is reported once.
    const expected = expect.stringMatching(/^NESTJS_LOCKED_FENCING .*holds several.*fenced-update\.sql\.spec\.ts/);
    expect(warnings).toEqual(engine === FIXTURE_ENGINES[0] ? [expected] : []);
  });

  it('refuses a token column that TypeORM would not update', async () => {
    const columns = { ...Stock.options.columns, fence: { type: 'bigint', nullable: true, update: false } as const };
    const entity = new EntitySchema<Stock>({ name: 'Stock', tableName: 'stock', columns });
    const { manager } = await fixture.open({ entities: [entity] });
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    await expect(fencedUpdate(manager, entity, lease, { id }, { sold: 1 })).rejects.toThrow('`update: false`');
    expect(await readSold(dataSource, id)).toBe(0);
  });

  it('throws if the token column is missing or the lease is released', async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    const update = (): Promise<number> =>
      fencedUpdate(dataSource.manager, Stock, lease, { id }, { sold: 1 }, { column: 'nothing' });
    await expect(update()).rejects.toThrow(LockUsageError);
    await lease.release();
    await expect(fencedUpdate(dataSource.manager, Stock, lease, { id }, { sold: 1 })).rejects.toThrow(LockUsageError);
  });
});
