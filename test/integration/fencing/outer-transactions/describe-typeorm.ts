// The outer transactions that only TypeORM has: query runners, migrations and subscribers.
import { jest } from '@jest/globals';
import type * as TypeOrm from 'typeorm';
import { plainTransaction } from 'nestjs-locked/typeorm';
import { captureWarnings } from '../../../support/capture-warnings.js';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { deposit, useApplication } from './application.fixture.js';
import { type Engine, openTypeOrm, toQueries } from './clients.fixture.js';
import { describeOuterTransactions, EARLY_RELEASE, LOST_TASK, UNCHANGED } from './describe-outer-transactions.js';
import { describeRefusedCalls } from './describe-refused-calls.js';

export function describeTypeOrm(engine: Engine, bank: ReturnType<typeof useBank>, load: () => typeof TypeOrm): void {
  const open = () => openTypeOrm(load(), engine, bank.url);

  describe('dataSource.transaction()', () => {
    describeOuterTransactions(engine, bank, open);
  });
  describe('TypeORM', () => {
    describeRunners(bank, open);
  });
  describeRefusedCalls(bank, open);
}

function describeRunners(bank: ReturnType<typeof useBank>, open: Parameters<typeof useApplication>[0]): void {
  const app = useApplication(open);
  const warnings = captureWarnings();
  const locked = (work: () => Promise<unknown>) => app.locks.using('account', work);
  let source: TypeOrm.DataSource;
  let runner: TypeOrm.QueryRunner;
  const depositOnRunner = () => deposit(toQueries(runner.manager));

  beforeEach(() => {
    source = app.client.provider as TypeOrm.DataSource;
    runner = source.createQueryRunner();
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    source.subscribers.length = source.migrations.length = 0;
    await runner.release();
  });

  it("refuses a runner's COMMIT, also at the second attempt, and leaves no transaction open", async () => {
    await runner.startTransaction();
    await locked(depositOnRunner);
    await expect(runner.commitTransaction()).rejects.toMatchObject(EARLY_RELEASE);
    expect(await toQueries(runner.manager).read(1)).toBe(100);
    await expect(runner.commitTransaction()).rejects.toMatchObject(EARLY_RELEASE);
    await runner.rollbackTransaction();

    await runner.manager.transaction(depositOnRunner);
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it('refuses a COMMIT in raw SQL', async () => {
    await runner.query('begin');
    await locked(() => runner.query('select * from accounts').then(() => runner.query('delete from accounts')));
    await expect(runner.query('commit;')).rejects.toMatchObject(EARLY_RELEASE);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('refuses the COMMIT of plainTransaction()', async () => {
    const call = plainTransaction(source, (manager) => locked(() => deposit(toQueries(manager))));
    await expect(call).rejects.toMatchObject(EARLY_RELEASE);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('counts the read of a subscriber inside save()', async () => {
    source.subscribers.push({
      async beforeInsert({ manager, entity }: TypeOrm.InsertEvent<{ owner: number }>) {
        entity.owner = (await manager.count('orders')) + 1;
      },
    });
    await expect(app.client.transaction((tx) => locked(() => tx.append(1)))).rejects.toMatchObject(EARLY_RELEASE);
  });

  it('does not count the read of insert()', async () => {
    await source.transaction((manager) =>
      locked(() => manager.insert('orders', { id: 1 }).then(() => manager.insert('orders', { id: 2 }))),
    );
    expect(await bank.query('SELECT id FROM orders')).toHaveLength(2);
  });

  it('allows COMMIT under the lock', async () => {
    await runner.startTransaction();
    await locked(() => depositOnRunner().then(() => runner.commitTransaction()));
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  it("allows once() after a runner's transaction has ended", async () => {
    await runner.manager.transaction(depositOnRunner);
    await app.locks.once('seed', depositOnRunner);
    expect([await bank.balances(), warnings]).toEqual([[102, 100, 100], []]);
  });

  it('allows locks and once() on the runner that a test shares', async () => {
    await runner.startTransaction();
    await expect(app.locks.once('seed', depositOnRunner)).rejects.toMatchObject(LOST_TASK);

    // This imitates typeorm-transactional-tests.
    jest.spyOn(source, 'createQueryRunner').mockReturnValue(runner);
    jest.spyOn(runner, 'release').mockResolvedValue();
    await app.locks.once('seed', () => deposit(app.client.pool));
    await app.client.transaction((tx) => locked(() => deposit(tx)));
    expect(await app.client.pool.read(1)).toBe(102);

    await runner.rollbackTransaction();
    expect([await bank.balances(), warnings]).toEqual([UNCHANGED, []]);
  });

  it.each(['using', 'once'] as const)('runs migrations under %s()', async (method) => {
    const up = ({ manager }: TypeOrm.QueryRunner) => deposit(toQueries(manager));
    source.migrations.push({ name: 'Seed1700000000000', up, down: up });
    const migrate = () => source.runMigrations();
    await (method === 'once' ? app.locks.once('migrate', migrate) : locked(migrate));
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });
}
