import assert from 'node:assert';
import type { INestApplicationContext } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { detached, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import * as fencing from 'nestjs-locked/fencing';
import { currentTransaction, fencedTransaction } from 'nestjs-locked/typeorm';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { captureWarnings } from '../../support/capture-warnings.js';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { openClient } from '../../support/fencing/open-client.mjs';
import { caught, decline, DECLINED, defineBank, type Work } from '../../support/fixtures/unit-of-work.fixture.js';
import { boot } from '../../support/nest/application.js';
import { refusalOf } from '../../support/refusal-of.js';

interface Queryable {
  query(sql: string): Promise<unknown>;
}
type App = Awaited<ReturnType<typeof start>>;

const UNCHANGED = [100, 100, 100];
const add = (on: Queryable, id: number) => on.query(`UPDATE accounts SET balance = balance + 1 WHERE id = ${id}`);

const warnings = captureWarnings();
const apps: INestApplicationContext[] = [];
const backend = memory({ singleProcess: true });
let dataSource: DataSource;
let bank: ReturnType<typeof useBank>;

async function start(options: LockModuleOptions = {}) {
  const Bank = defineBank();
  const providers = [Bank, { provide: DataSource, useValue: dataSource }];
  const app = await boot({ imports: [EventEmitterModule.forRoot()], providers }, { backend, ...options });
  apps.push(app);
  return {
    locks: app.get(LockService),
    run: (work: Work) => app.get(Bank).debit(work),
    /** Runs `work` in an event handler that shares the lease. */
    emit: (work: () => Promise<unknown>) =>
      new Promise((resolve) => {
        app.get(EventEmitter2).once('event', () => resolve(app.get(LockService).using('a', { reentrant: true }, work)));
        app.get(EventEmitter2).emit('event');
      }),
  };
}

function useDatabase(type: 'postgres' | 'mariadb'): void {
  const started = useBank(type);
  beforeEach(async () => {
    bank = started;
    dataSource = await new DataSource({ type, url: bank.adminUrl }).initialize();
  });
  afterEach(async () => {
    for (const app of apps.splice(0)) await app.close();
    await dataSource.destroy();
  });
}

/** Makes a mistake that changes the second account, in three applications that share the backend and the client. */
async function expectOnlyStrictRefuses(
  id: string,
  options: LockModuleOptions,
  mistake: (app: App) => Promise<unknown>,
) {
  await mistake(await start({ ...options, strict: false }));
  expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_FENCING /)]);
  await mistake(await start({ ...options, strict: { allow: [id] } }));
  const [balances, count] = [await bank.balances(), warnings.length];
  expect(balances[1]).toBe(102);

  const strict = await start(options);
  for (let i = 0; i < 2; i++) await expect(mistake(strict)).rejects.toMatchObject(refusalOf(id));
  expect([await bank.balances(), warnings.length]).toEqual([balances, count]);
}

describe('strict on PostgreSQL', () => {
  useDatabase('postgres');
  let pool: pg.Pool;
  beforeEach(() => void (pool = fencing.joinTransactions(new pg.Pool({ connectionString: bank.url }))));
  afterEach(() => pool.end());

  describe.each(['joinRepositories', 'joinTransactions()'])('with %s', (name) => {
    const isTypeOrm = name === 'joinRepositories';
    const db = (): Queryable => (isTypeOrm ? dataSource : pool);
    const options = () => (isTypeOrm ? { joinRepositories: true } : { transactions: fencing.pgTransactions(pool) });
    /** Writes correctly, and then catches the error of the mistake. */
    const runCatching = (app: App, mistake: () => Promise<unknown>) =>
      app.run(() => add(db(), 1).then(() => caught(mistake())));

    it('refuses a write under an inner lock', () =>
      expectOnlyStrictRefuses('fencing-inner-lock', options(), (app) =>
        runCatching(app, () => app.locks.using('inner', () => add(db(), 2))),
      ));

    it('refuses the write of a handler that shares the lease', () =>
      expectOnlyStrictRefuses('fencing-handler-write', options(), (app) =>
        runCatching(app, () => app.emit(() => add(db(), 2))),
      ));

    it("refuses a write on the caller's transaction", () =>
      expectOnlyStrictRefuses('fencing-caller-transaction', options(), async (app) => {
        const own: Queryable & { release(): unknown } = isTypeOrm
          ? dataSource.createQueryRunner()
          : await pool.connect();
        await own.query('BEGIN');
        try {
          await runCatching(app, () => add(own, 2));
        } finally {
          await own.query('COMMIT');
          await own.release();
        }
      }));

    it.each(['before', 'after'])("refuses a failed method's write %s the end of ROLLBACK", (when) =>
      expectOnlyStrictRefuses('fencing-write-after-rollback', options(), async (app) => {
        let late!: Promise<unknown>;
        const call: Promise<unknown> = caught(
          app.run(() => {
            // ROLLBACK has to wait for the running query.
            late = (when === 'before' ? db().query('SELECT 1') : call).then(() => add(db(), 2));
            void caught(late);
            return decline();
          }),
        );
        expect(await call).toBe(DECLINED);
        await late;
      }),
    );

    it('accepts detached writes and tasks after the commit, and only warns about a guess', async () => {
      const app = await start(options());
      let late: unknown;
      const call: Promise<unknown> = app.run(async () => {
        await add(db(), 1);
        await detached(() => add(db(), 2));
        await app.emit(() => db().query('SELECT * FROM accounts'));
        late = call.then(() => add(db(), 3));
      });
      await call;
      await late;
      expect(await bank.balances()).toEqual([101, 101, 101]);
      expect(warnings).toEqual([expect.stringContaining('an event handler that read')]);
    });
  });

  it('refuses a write on the DataSource without joinRepositories', () =>
    expectOnlyStrictRefuses('fencing-outside-write', { joinRepositories: false }, (app) =>
      app.run(() => add(currentTransaction(), 1).then(() => caught(add(dataSource, 2)))),
    ));

  it('also refuses the slower branch of a Promise.all() with such writes', async () => {
    const app = await start({ joinRepositories: false });
    let slower!: Promise<unknown>;
    const call: Promise<unknown> = caught(
      app.run(() => Promise.all([add(dataSource, 1), (slower = call.then(() => add(dataSource, 2)))])),
    );
    expect(await call).toMatchObject(refusalOf('fencing-outside-write'));
    await expect(slower).rejects.toMatchObject(refusalOf('fencing-write-after-rollback'));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('is always strict under a claim, which has no Locker', async () => {
    const { locks } = await start();
    const result = await locks.claim('document', { owner: 'editor', ttl: '1m' });
    assert(result.claimed);
    const call = fencedTransaction(dataSource, result.claim, { joinRepositories: false }, () =>
      caught(add(dataSource, 2)),
    );
    await expect(call).rejects.toThrow(/outside its fenced transaction.*cannot allow this under a claim/);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('refuses a query after COMMIT', () =>
    expectOnlyStrictRefuses('fencing-query-after-commit', { transactions: fencing.pgTransactions(pool) }, async (app) =>
      add((await app.run(() => fencing.currentTransaction(pool))) as Queryable, 2),
    ));

  it('refuses guard() outside a transaction', () =>
    expectOnlyStrictRefuses('fencing-guard-outside-transaction', {}, ({ locks }) =>
      locks.using('a', async (lease) => {
        await fencing.guard(lease, async (sql, values) => (await pool.query(sql, [...values])).rowCount ?? 0, {
          engine: 'postgres',
        });
        await add(pool, 2);
      }),
    ));

  it('rolls back a transaction that catches the refusal of guard()', async () => {
    const { run, locks } = await start({ joinRepositories: true });
    const execute: fencing.FenceExecutor = async (sql, values) => (await pool.query(sql, [...values])).rowCount ?? 0;
    const guard = () => locks.using('other', (lease) => fencing.guard(lease, execute, { engine: 'postgres' }));
    const call = run(() => add(dataSource, 1).then(() => Promise.allSettled([guard()])));
    await expect(call).rejects.toMatchObject(refusalOf('fencing-guard-outside-transaction'));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('only warns about an imitation of a Kysely that cannot be examined', async () => {
    const { transactions: real, close } = await openClient('Kysely', bank.url, 1);
    const transactions: typeof real = {
      ...real,
      transaction: (work) => real.transaction((tx) => work(Object.assign(tx, { constructor: Object }))),
    };
    try {
      await (await start({ transactions })).run(() => undefined);
    } finally {
      await close();
    }
    expect(warnings).toEqual([expect.stringContaining('This version of Kysely')]);
  });

  it('fails the startup for a client with query_timeout that another application has already used', async () => {
    const { transactions, close } = await openClient('Drizzle', `${bank.url}?query_timeout=20000`, 1);
    try {
      await (await start({ transactions, strict: false })).run(() => undefined);
      await start({ transactions, strict: { allow: ['sql-query-timeout'] } });
      await expect(start({ transactions })).rejects.toMatchObject(refusalOf('sql-query-timeout'));
    } finally {
      await close();
    }
  });
});

describe('strict on MariaDB', () => {
  useDatabase('mariadb');
  const commitEarly = (on: Queryable) => caught(on.query('DROP TABLE IF EXISTS missing'));

  it('refuses a statement that commits implicitly', () =>
    expectOnlyStrictRefuses('fencing-early-commit', {}, (app) =>
      app.run(() => add(currentTransaction(), 2).then(() => commitEarly(currentTransaction()))),
    ));

  it('rolls back if a commit subscriber catches the refusal', async () => {
    const app = await start();
    const call = app.run(() => {
      dataSource.subscribers.push({ beforeTransactionCommit: ({ queryRunner }) => commitEarly(queryRunner) });
      return add(currentTransaction(), 2);
    });
    await expect(call).rejects.toMatchObject(refusalOf('fencing-early-commit'));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });
});
