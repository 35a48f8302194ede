import knex from 'knex';
import { LockService, memory } from 'nestjs-locked';
import { fencedTransaction, knexTransactions } from 'nestjs-locked/fencing';
import { fencedTransaction as fencedOnTypeOrm } from 'nestjs-locked/typeorm';
import { DataSource, type EntityManager, EntitySchema } from 'typeorm';
import { ENGINES, useBank } from '../../support/fencing/bank.fixture.js';
import { createLocker } from '../../support/fencing/leases.fixture.js';
import { boot } from '../../support/nest/application.js';
import { refusalOf } from '../../support/refusal-of.js';

const UNCHANGED = [100, 100, 100];

describe('a write in a CTE that starts with a comment', () => {
  const bank = useBank('postgres');
  const insert = 'WITH added AS ( -- A new account.\n INSERT INTO accounts VALUES (4, 0) RETURNING id) TABLE added';

  it('is refused outside the fenced transaction of Knex', async () => {
    const db = knex({ client: 'pg', connection: bank.url, pool: { min: 0 } });
    const write = async (): Promise<unknown> => await db.raw(insert);
    const call = createLocker().using('account', (lease) => fencedTransaction(knexTransactions(db), lease, write));

    await expect(call.finally(() => db.destroy())).rejects.toMatchObject(refusalOf('fencing-outside-write'));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('is refused on a query runner from outside the fenced transaction of TypeORM', async () => {
    const source = await new DataSource({ type: 'postgres', url: bank.url }).initialize();
    const runner = source.createQueryRunner();
    const call = createLocker().using('account', (lease) => fencedOnTypeOrm(source, lease, () => runner.query(insert)));

    await expect(call.finally(() => source.destroy())).rejects.toMatchObject(refusalOf('fencing-caller-transaction'));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });
});

describe.each(ENGINES)('on %s, a lock inside a plain transaction of TypeORM', (engine) => {
  const EARLY_RELEASE = refusalOf('module-lock-in-transaction');
  const READ = 'SELECT balance FROM accounts WHERE id = 1';
  const WRITE = 'UPDATE accounts SET balance = 101 WHERE id = 1';
  const bank = useBank(engine);
  let source: DataSource;
  let app: Awaited<ReturnType<typeof boot>>;

  const locked = (work: () => Promise<unknown>) => app.get(LockService).using('account', work);
  const sendAll = async (target: Pick<EntityManager, 'query'>, statements: readonly string[]) => {
    for (const sql of statements) await target.query(sql);
  };
  const sendLocked = (...statements: string[]) =>
    source.transaction((manager) => locked(() => sendAll(manager, statements)));

  beforeAll(async () => {
    const query = () => 'SELECT balance FROM accounts\nORDER BY balance LIMIT 1';
    const lowest = { type: 'int', virtualProperty: true, query } as const;
    const columns = { id: { type: 'int', primary: true }, balance: { type: 'int' } } as const;
    const entities = [
      new EntitySchema({ name: 'last', tableName: 'accounts', columns: { ...columns, lowest } }),
      new EntitySchema({ name: 'first', tableName: 'accounts', columns: { lowest, ...columns } }),
      new EntitySchema({
        name: 'inline',
        tableName: 'accounts',
        columns: { ...columns, lowest: { ...lowest, query: () => query().replace('\n', ' ') } },
      }),
    ];
    const driver = engine === 'postgres' ? {} : { multipleStatements: true };
    source = await new DataSource({ type: engine, url: bank.url, entities, ...driver }).initialize();
    app = await boot({ providers: [{ provide: DataSource, useValue: source }] }, { backend: memory() });
  });
  afterAll(() => app.close().then(() => source.destroy()));

  it.each([
    ['BEGIN', '/* checkout */ START /* a new */ TRANSACTION', [], 'COMMIT'],
    ['COMMIT', 'BEGIN', [], '-- checkout\nCOMMIT'],
    ['COMMIT, however long', 'BEGIN', [], `COMMIT /* ${'trace '.repeat(50)} */`],
    ['a rollback to a savepoint', 'BEGIN', ['SAVEPOINT a', 'ROLLBACK /* undo */ TO SAVEPOINT a'], 'COMMIT'],
  ])('is refused with a comment in %s', async (_, begin, others, commit) => {
    const runner = source.createQueryRunner();
    await runner.query(begin);
    await locked(() => sendAll(runner, [READ, WRITE]));
    const call = sendAll(runner, [...others, commit]).finally(() => runner.release());

    await expect(call).rejects.toMatchObject(EARLY_RELEASE);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('is refused if only a comment has FOR UPDATE', async () => {
    await expect(sendLocked(`${READ} /* FOR UPDATE */`, WRITE)).rejects.toMatchObject(EARLY_RELEASE);
  });

  it.each([
    ['has a row lock with a comment', [`${READ} FOR /* the next */ UPDATE`, WRITE]],
    ['has a row lock in the text of a savepoint', [`SAVEPOINT a; ${READ} FOR UPDATE`, READ, WRITE]],
    ['reads no table', ['/* from checkout */ SELECT 1', WRITE]],
    ['reads its own increment', [`/* a */ ${WRITE.replace('101', 'balance + 1')}`, `/* from b */ ${READ}`, WRITE]],
  ])('passes if it %s', async (_, statements) => {
    await sendLocked(...statements);
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it.each(['first', 'last', 'inline'])('saves the entity "%s", whose virtual column has a LIMIT', async (entity) => {
    await source.transaction((manager) => locked(() => manager.save(entity, { id: 1, balance: 101 })));
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it('is refused if a subscriber of save() finds such an entity', async () => {
    source.subscribers.push({ beforeUpdate: ({ manager }) => manager.findOneBy('last', { id: 2 }) });
    const call = source.transaction((manager) => locked(() => manager.save('last', { id: 1, balance: 101 })));
    await expect(call.finally(() => source.subscribers.pop())).rejects.toMatchObject(EARLY_RELEASE);
  });
});
