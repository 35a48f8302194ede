// The outer transactions that only TypeORM has: query runners, migrations and subscribers.
import { jest } from '@jest/globals';
import type * as TypeOrm from 'typeorm';
import { plainTransaction } from 'nestjs-locked/typeorm';
import { captureWarnings } from '../../../support/capture-warnings.js';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { deposit, useApplication } from './application.fixture.js';
import { type Engine, openTypeOrm, toQueries } from './clients.fixture.js';
import { describeAdvice } from './describe-advice.js';
import { describeOuterTransactions, EARLY_RELEASE, LOST_TASK, UNCHANGED } from './describe-outer-transactions.js';
import { describeRefusedCalls } from './describe-refused-calls.js';
import { describeRowLocks } from './describe-row-locks.js';
import { describeSqlText } from './describe-sql-text.js';

export function describeTypeOrm(engine: Engine, bank: ReturnType<typeof useBank>, load: () => typeof TypeOrm): void {
  const open = (url = bank.url) => openTypeOrm(load(), engine, url);

  describe('dataSource.transaction()', () => {
    describeOuterTransactions(engine, bank, open);
  });
  describe('TypeORM', () => {
    describeRunners(engine, bank, open);
  });
  describeRowLocks(engine, bank, open);
  describeSqlText(engine, bank, open);
  describeRefusedCalls(bank, open);
  describeAdvice(bank, open);
}

function describeRunners(
  engine: Engine,
  bank: ReturnType<typeof useBank>,
  open: Parameters<typeof useApplication>[0],
): void {
  const app = useApplication(open);
  const warnings = captureWarnings();
  const locked = (work: () => Promise<unknown>) => app.locks.using('account', work);
  let source: TypeOrm.DataSource;
  let runner: TypeOrm.QueryRunner;
  const depositOnRunner = () => deposit(toQueries(runner.manager));
  // Unlike save(), this begins no transaction of its own.
  const incrementOnRunner = () => toQueries(runner.manager).increment(1);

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

  it.each(engine === 'postgres' ? ['commit;', 'END'] : ['commit;'])('refuses `%s` in raw SQL', async (commit) => {
    await runner.query('begin');
    await locked(() => runner.query('select * from accounts').then(() => runner.query('delete from accounts')));
    await expect(runner.query(commit)).rejects.toMatchObject(EARLY_RELEASE);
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

  it.each<[string, (manager: TypeOrm.EntityManager, id: number) => Promise<unknown>]>([
    ['insert()', (manager, id) => manager.insert('orders', { id })],
    ['upsert()', (manager, id) => manager.upsert('orders', { id }, ['id'])],
    ['a query builder', (manager, id) => manager.createQueryBuilder().insert().into('orders').values({ id }).execute()],
  ])('does not count the read after an INSERT by %s', async (_, insert) => {
    await source.transaction((manager) => locked(() => insert(manager, 1).then(() => insert(manager, 2))));
    expect(await bank.query('SELECT id FROM orders')).toHaveLength(2);
  });

  it('does not count the read of remove()', async () => {
    await source.transaction((manager) => locked(() => manager.remove('accounts', { id: 3 })));
    expect(await bank.balances()).toEqual([100, 100]);
  });

  it.each(['using', 'once'] as const)('does not count the write of a cached read under %s()', async (method) => {
    await source.transaction((manager) => {
      const count = () => manager.count('accounts', { cache: true });
      return method === 'once' ? app.locks.once('count', count) : locked(count);
    });
    expect([(await bank.query('SELECT id FROM query_cache')).length, warnings]).toEqual([1, []]);
  });

  it('allows COMMIT under the lock', async () => {
    await runner.startTransaction();
    await locked(() => depositOnRunner().then(() => runner.commitTransaction()));
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  if (engine === 'postgres') {
    it('allows once() after ABORT', async () => {
      await runner.query('BEGIN');
      await runner.query('ABORT');
      await app.locks.once('seed', incrementOnRunner);
      expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
    });
  }

  it("allows once() after a runner's transaction has ended", async () => {
    await runner.manager.transaction(depositOnRunner);
    await app.locks.once('seed', incrementOnRunner);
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

  it.each(['all', 'each'] as const)(
    'runs and reverts a migration that takes a lock, in mode %s',
    async (transaction) => {
      const up = ({ manager }: TypeOrm.QueryRunner) => locked(() => deposit(toQueries(manager)));
      source.migrations.push({ name: 'Seed1700000000000', up, down: up });
      await source.runMigrations({ transaction });
      await source.undoLastMigration({ transaction });
      expect([await bank.balances(), warnings]).toEqual([[102, 100, 100], []]);
    },
  );

  it("checks a runner's next transaction after its migration", async () => {
    await runner.beforeMigration();
    await runner.manager.transaction(() => locked(depositOnRunner));
    await expect(runner.manager.transaction(() => locked(depositOnRunner))).rejects.toMatchObject(EARLY_RELEASE);
  });

  it.each(['using', 'once'] as const)('runs migrations under %s()', async (method) => {
    const up = ({ manager }: TypeOrm.QueryRunner) => deposit(toQueries(manager));
    source.migrations.push({ name: 'Seed1700000000000', up, down: up });
    const migrate = () => source.runMigrations();
    await (method === 'once' ? app.locks.once('migrate', migrate) : locked(migrate));
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });
}
