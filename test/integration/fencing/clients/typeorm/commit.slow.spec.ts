import { AsyncResource } from 'node:async_hooks';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import type { DataSource, EntityManager, EntitySubscriberInterface } from 'typeorm';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { currentLease, detached } from '../../../../../lib/core/index.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import {
  createLocker,
  createStock,
  FencingFixture,
  FIXTURE_ENGINES,
  readSold,
  sell,
} from '../../../../support/fencing/fencing.fixture.js';
import { Gate } from '../../../../support/gate.js';

const warnings = captureWarnings();

describe.each(FIXTURE_ENGINES)('the outcome of a fenced transaction with TypeORM on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  let id: number;

  /** Sells one unit, and then calls `work`. */
  const run = <T>(work: (manager: EntityManager) => Promise<T>, locker = createLocker(), options = {}): Promise<T> =>
    locker.using(`stock:${id}`, (lease) =>
      fencedTransaction(dataSource, lease, options, (manager) => sell(id)(manager).then(() => work(manager))),
    );
  /** TypeORM then begins its own savepoints, and a query may wait behind a stream. */
  const runUnjoined = <T>(work: (manager: EntityManager) => Promise<T>) =>
    run(work, undefined, { joinRepositories: false });
  const subscribe = (subscriber: EntitySubscriberInterface) => dataSource.subscribers.push(subscriber);

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    // With a single connection, the next query would see an open transaction that was left on it.
    dataSource = await fixture.open(fixture.server ? { poolSize: 1, url: fixture.server.adminUrl } : {});
  }, 120_000);
  beforeEach(async () => {
    dataSource.subscribers.length = 0;
    ({ id } = await createStock(dataSource));
  });
  afterAll(() => fixture.stop());

  it('is a failure that stores nothing if the callback sends a ROLLBACK of its own', async () => {
    const ending = run((manager) => Promise.allSettled([manager.query('rollback;').then(() => sell(id)(manager))]));
    await expect(ending).rejects.toThrow(/cannot commit/);
    expect(await readSold(dataSource, id)).toBe(0);
  });

  if (engine === 'sqlite') {
    it('is a success if TypeORM releases the shared query runner during the callback', async () => {
      await run((manager) => manager.dataSource.query('SELECT 1'));
      expect(await readSold(dataSource, id)).toBe(1);
    });
  } else {
    it('is a failure that stores nothing if the callback releases its query runner', async () => {
      await expect(run((manager) => manager.queryRunner!.release())).rejects.toThrow(/tried to release/);
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it('is a failure that stores nothing if a listener from another async context releases the query runner', async () => {
      const release = AsyncResource.bind((manager: EntityManager) => manager.queryRunner!.release());
      await expect(run(release)).rejects.toThrow(/tried to release/);
      await dataSource.query('COMMIT');
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it('is a failure that stores nothing if a rollback subscriber releases the query runner', async () => {
      subscribe({ beforeTransactionRollback: ({ queryRunner }) => queryRunner.release() });
      await expect(run(() => Promise.reject(new Error('declined')))).rejects.toThrow('declined');
      await dataSource.query('COMMIT');
      expect(await readSold(dataSource, id)).toBe(0);
    });

    it("is not changed by an earlier call's late release() of the same connection", async () => {
      const earlier = await run(({ queryRunner }) => Promise.resolve(queryRunner!));
      let intruder: Promise<unknown> | undefined;
      const failing = run(async (manager) => {
        await earlier.release();
        intruder = detached(() => dataSource.query('COMMIT'));
        // If the pool has handed out the connection again, that COMMIT runs before the second of these queries.
        await manager.query('SELECT 1').then(() => manager.query('SELECT 2'));
        throw new Error('declined');
      });
      await expect(failing).rejects.toThrow('declined');
      await intruder;
      expect(await readSold(dataSource, id)).toBe(1);
    });

    it('leaves no transaction open if a subscriber begins one after the commit', async () => {
      subscribe({ afterTransactionCommit: ({ queryRunner }) => queryRunner.startTransaction() });
      await run(() => Promise.resolve());
      await sell(id)(dataSource.manager);
      expect(await readSold(await fixture.open(), id)).toBe(2);
    });
  }

  it('is a failure that stores nothing if another async context uses the manager during the rollback', async () => {
    const gate = new Gate();
    let kept = dataSource.manager;
    const writing = gate.entered
      .then(() => sell(id)(kept))
      .catch(String)
      .finally(() => gate.open());
    subscribe({ afterTransactionRollback: () => gate.pass() });
    const declining = run((manager) => {
      kept = manager;
      return Promise.reject(new Error('declined'));
    });
    await expect(declining).rejects.toThrow('declined');
    expect([await writing, await readSold(dataSource, id)]).toEqual([expect.stringContaining('had ended'), 0]);
  });

  it('is a failure if a subscriber rolls back before the commit, without waiting for that', async () => {
    subscribe({ beforeTransactionCommit: ({ queryRunner }) => void queryRunner.query('ROLLBACK') });
    await expect(run(() => Promise.resolve())).rejects.toThrow(/rolled back its own/);
  });

  it.each(['ROLLBACK;', '/* veto */ ROLLBACK'])(
    'is a failure if a subscriber sends %j before the commit',
    async (sql) => {
      subscribe({ beforeTransactionCommit: ({ queryRunner }) => Promise.allSettled([queryRunner.query(sql)]) });
      await expect(run(() => Promise.resolve())).rejects.toThrow(/cannot commit/);
      expect(await readSold(dataSource, id)).toBe(0);
    },
  );

  it('is followed by a write that a commit subscriber waits for in another async context', async () => {
    const gate = new Gate();
    let kept = dataSource.manager;
    const worker = gate.entered.then(() => sell(id)(kept)).finally(() => gate.open());
    subscribe({ afterTransactionCommit: () => gate.pass() });
    await Promise.all([worker, run((manager) => Promise.resolve((kept = manager)))]);
    expect(await readSold(dataSource, id)).toBe(2);
  });

  it('is a failure that stores nothing if the lease ends in a subscriber before the commit', async () => {
    subscribe({
      beforeTransactionCommit: () =>
        currentLease()
          .release()
          .then(() => undefined),
    });
    await expect(run(() => Promise.resolve())).rejects.toThrow(/released/);
    expect(await readSold(dataSource, id)).toBe(0);
  });

  it('includes a write that a subscriber waits for in another async context', async () => {
    const gate = new Gate();
    let kept = dataSource.manager;
    const worker = gate.entered.then(() => sell(id)(kept)).finally(() => gate.open());
    subscribe({ afterQuery: ({ query }) => (query === 'SELECT 7' ? gate.pass() : undefined) });
    await Promise.all([worker, run((manager) => (kept = manager).query('SELECT 7'))]);
    expect(await readSold(dataSource, id)).toBe(2);
  });

  it('is a success with a warning if a subscriber throws after the commit', async () => {
    subscribe({ afterTransactionCommit: () => Promise.reject(new Error('no mail')) });
    expect(await run(() => Promise.resolve('done'))).toBe('done');
    expect([await readSold(dataSource, id), warnings]).toEqual([1, [expect.stringContaining('had committed')]]);
  });

  it('includes the writes of subscribers, also of one that runs inside a query', async () => {
    subscribe({
      afterQuery: async ({ query, manager }) => (query === 'SELECT 7' ? await sell(id)(manager) : undefined),
      beforeTransactionCommit: ({ manager }) => sell(id)(manager),
    });
    await run((manager) => manager.query('SELECT 7'));
    expect(await readSold(dataSource, id)).toBe(3);
  });

  it('leaves no transaction open if a subscriber prevents a nested one', async () => {
    const nesting = runUnjoined((manager) => {
      subscribe({ beforeTransactionStart: () => Promise.reject(new Error('vetoed')) });
      return manager.transaction(sell(id));
    });
    await expect(nesting).rejects.toThrow('vetoed');
    expect(await readSold(dataSource, id)).toBe(0);
  });

  if (engine === 'mariadb') {
    it('is a failure if the connection is lost during a stream', async () => {
      const streaming = run(async (manager) => {
        const [connection] = await manager.query<[{ id: number }]>('SELECT connection_id() AS id');
        (await manager.queryRunner!.stream('SELECT SLEEP(60)')).on('error', () => undefined).resume();
        await fixture.server!.administer((query) => query(`KILL ${connection.id}`));
        await sell(id)(manager);
      });
      await expect(streaming).rejects.toThrow(/connection/i);
    });

    it.each(['before', 'during'])('is a failure if the connection is lost %s a stream that it reads', async (when) => {
      const streaming = run(async (manager) => {
        const [connection] = await manager.query<[{ id: number }]>('SELECT connection_id() AS id');
        const kill = () => fixture.server!.administer((query) => query(`KILL ${connection.id}`));
        if (when === 'before') await Promise.allSettled([kill(), manager.query('SELECT SLEEP(60)')]);
        const reading = text(await manager.queryRunner!.stream('SELECT SLEEP(60)'));
        await Promise.all([reading, when === 'during' && kill()]);
      });
      await expect(streaming).rejects.toThrow(/connection/i);
    });

    it('includes earlier queries in a stream, even if they were not awaited', async () => {
      const rows = await run(async (manager) => {
        const selling = Promise.all([manager.query('SELECT SLEEP(0.05)'), sell(id)(manager)]);
        await setImmediate();
        const stream = await manager.queryRunner!.stream(`SELECT sold FROM stock WHERE id = ?`, [id]);
        return (await Promise.all([stream.toArray() as Promise<unknown>, selling]))[0];
      });
      expect(rows).toEqual([{ sold: 2 }]);
    });

    it('comes with a warning if a statement commits implicitly', async () => {
      await run((manager) => manager.query('ANALYZE TABLE stock'), createLocker({ strict: false }));
      expect(warnings).toEqual([expect.stringContaining('committed a fenced transaction early')]);
    });

    it.each([
      'a query with another behind it',
      'a query that is not awaited',
      'a stream',
      'a query with a stream behind it',
    ])('is a failure that stores nothing after a deadlock in %s', async (where) => {
      const [theirs, later] = [await createStock(dataSource), await createStock(dataSource)];
      const rival = (await fixture.open()).createQueryRunner();
      await rival.startTransaction();
      // The server aborts the transaction that has written less.
      for (let i = 0; i < 20; i++) await sell(theirs.id)(rival.manager);
      const lockTheirs = `SELECT 1 FROM stock WHERE id = ${theirs.id} FOR UPDATE`;
      let blocked: Promise<unknown> | undefined;
      const deadlocking = runUnjoined(async (manager) => {
        blocked = sell(id)(rival.manager);
        const victim =
          where === 'a stream' ? text(await manager.queryRunner!.stream(lockTheirs)) : manager.query(lockTheirs);
        const sellInStream = async () => {
          await setImmediate();
          await (await manager.queryRunner!.stream(`UPDATE stock SET sold = 1 WHERE id = ${later.id}`)).toArray();
        };
        const next = where.includes('stream behind') ? sellInStream() : sell(later.id)(manager);
        const queries = Promise.allSettled([victim, next]);
        if (!where.includes('not awaited')) await queries;
      });
      await expect(deadlocking).rejects.toMatchObject({ errno: 1213 });
      await blocked;
      await rival.rollbackTransaction();
      await rival.release();
      expect([await readSold(dataSource, id), await readSold(dataSource, later.id)]).toEqual([0, 0]);
    });
  }
});
