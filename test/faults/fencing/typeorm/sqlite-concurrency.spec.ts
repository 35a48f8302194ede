import { setTimeout as sleep } from 'node:timers/promises';
import type { DataSource, EntityManager } from 'typeorm';
import { fencedTransaction, plainTransaction } from '../../../../lib/backends/typeorm/index.js';
import { LockUsageError, StaleTokenError, type Lease } from '../../../../lib/core/index.js';
import { fenceTableDdl } from '../../../../lib/fencing/index.js';
import { SQLITE_DRIVER_NAMES } from '../../../support/clients/sqlite-engines.js';
import {
  FencingFixture,
  createLocker,
  acquireOlderAndNewer,
  sell,
  readSold,
  createStock,
  Stock,
} from '../../../support/fencing/fencing.fixture.js';
import { now, periodSince } from '../../../support/timing/period.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { assertInTime, retryOnStall } from '../../../support/timing/retry-on-stall.js';

const RUNS = 1_000;
const CONCURRENCY = 20;

/** Writes, waits so that a concurrent transaction can run, and then throws to roll back. */
function sellThenFail(id: number): (manager: EntityManager) => Promise<void> {
  return async (manager) => {
    await sell(id)(manager);
    await sleep(5);
    throw new Error('deliberate rollback');
  };
}

describe.each(SQLITE_DRIVER_NAMES)('SQLite transactions within one process, on %s', (sqliteEngine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start('sqlite', { sqliteEngine });
    dataSource = await fixture.open();
  });

  afterAll(() => fixture.stop());

  it(`do not undo concurrent transactions when they roll back, in ${RUNS} runs`, async () => {
    const { id, key } = await createStock(dataSource);
    const { older, newer } = await acquireOlderAndNewer(key);
    let committed = 0;
    const kinds = [
      async () => {
        await fencedTransaction(dataSource, newer, sell(id));
        committed++;
      },
      async () => {
        await plainTransaction(dataSource, sell(id));
        committed++;
      },
      () => expect(fencedTransaction(dataSource, older, sell(id))).rejects.toThrow(StaleTokenError),
      () => expect(plainTransaction(dataSource, sellThenFail(id))).rejects.toThrow('deliberate rollback'),
    ];
    await fencedTransaction(dataSource, newer, () => Promise.resolve());
    for (let i = 0; i < RUNS; i += CONCURRENCY) {
      await Promise.all(Array.from({ length: CONCURRENCY }, (_, j) => kinds[(i + j) % kinds.length]!()));
    }
    expect(committed).toBe(RUNS / 2);
    expect(await readSold(dataSource, id)).toBe(committed);
  });

  it('reject queries on their manager after they end, even during the next transaction', async () => {
    const { id, key } = await createStock(dataSource);
    const { newer } = await acquireOlderAndNewer(key);
    let staleManager: EntityManager | undefined;
    const failing = fencedTransaction(dataSource, newer, async (manager) => {
      staleManager = manager;
      await sell(id)(manager);
      await Promise.all([
        sleep(5).then(() => Promise.reject(new Error('deliberate rollback'))),
        // oxlint-disable-next-line jest/valid-expect -- awaited by Promise.all
        sleep(20).then(() => expect(sell(id)(manager)).rejects.toThrow('released')),
      ]);
    });
    await expect(failing).rejects.toThrow('deliberate rollback');
    await sleep(30);
    await plainTransaction(dataSource, async (manager) => {
      await sell(id)(manager);
      await expect(sell(id)(staleManager!)).rejects.toThrow('released');
    });
    expect(await readSold(dataSource, id)).toBe(1);
  });

  it("lose committed writes if they use TypeORM's own transaction() instead", async () => {
    const { id } = await createStock(dataSource);
    const concurrent = dataSource.transaction(sellThenFail(id));
    await sleep(0);
    await dataSource.transaction(sell(id));
    await expect(concurrent).rejects.toThrow('deliberate rollback');
    expect(await readSold(dataSource, id)).toBe(0);
  });

  it('release the write lock if the callback commits manually and leaves another transaction open', async () => {
    const { id } = await createStock(dataSource);
    const work = plainTransaction(dataSource, async (manager) => {
      await manager.queryRunner?.commitTransaction();
      await manager.query('SAVEPOINT own');
      await sellThenFail(id)(manager);
    });
    await expect(work).rejects.toThrow('deliberate rollback');
    await dataSource.getRepository(Stock).update(id, { sold: 7 });
    expect(await readSold(dataSource, id)).toBe(7);
  });

  it('wait for another process without blocking the event loop', async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    const other = await fixture.open();
    await other.query('BEGIN IMMEDIATE');
    const transactions = [fencedTransaction(dataSource, lease, sell(id)), plainTransaction(dataSource, sell(id))];
    await retryOnStall(async () => {
      const since = now();
      for (let turn = 0; turn < 10; turn++) await sleep(5);
      assertInTime('Running ten timers of 5 ms', periodSince(since), 200);
    });
    await other.query('COMMIT');
    await Promise.all(transactions);
    expect(await readSold(dataSource, id)).toBe(2);
  });

  it('stop waiting when the lease is lost', async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key, { maxHold: 150 });
    const other = await fixture.open();
    await other.query('BEGIN IMMEDIATE');
    await expect(fencedTransaction(dataSource, lease, sell(id))).rejects.toThrow(/lock was lost/);
    await other.query('ROLLBACK');
    await plainTransaction(dataSource, sell(id));
    expect(await readSold(dataSource, id)).toBe(1);
  });

  it('wait for readers before they commit without WAL, and notify subscribers once', async () => {
    const withoutWal = await FencingFixture.start('sqlite', { sqliteEngine, tables: false });
    const writer = await withoutWal.open({ enableWAL: false });
    await writer.synchronize();
    await writer.query(fenceTableDdl('sqlite'));
    const { id, key } = await createStock(writer);
    const reader = await withoutWal.open({ enableWAL: false });
    await reader.query('BEGIN');
    await reader.query('SELECT * FROM stock');
    const events: string[] = [];
    writer.subscribers.push({
      beforeTransactionCommit: () => void events.push('before'),
      afterTransactionCommit: () => void events.push('after'),
    });
    const lease = await createLocker().acquire(key);
    let done = false;
    const work = fencedTransaction(writer, lease, sell(id)).then(() => (done = true));
    await pollUntil('the commit starts', () => Promise.resolve(events.length > 0));
    await sleep(100);
    expect([done, events]).toEqual([false, ['before']]);
    await reader.query('COMMIT');
    await work;
    expect(events).toEqual(['before', 'after']);
    expect(await readSold(writer, id)).toBe(1);
    await withoutWal.stop();
  });

  it("use the application's entities and notify its subscribers, including those added later", async () => {
    const events: string[] = [];
    const separate = await fixture.open();
    separate.subscribers.push({
      afterTransactionCommit: () => void events.push('commit'),
      afterUpdate: () => void events.push('update'),
    });
    const { id } = await createStock(separate);
    events.length = 0;
    await plainTransaction(separate, async (manager) => {
      await manager.getRepository(Stock).save({ id, sold: 7, fence: null });
    });
    expect(events).toEqual(['update', 'commit']);
    expect(await readSold(separate, id)).toBe(7);
  });

  it('do not let a leaked manager start a transaction that bypasses the queue', async () => {
    let leaked: EntityManager | undefined;
    await plainTransaction(dataSource, async (manager) => void (leaked = manager));
    await expect(leaked!.transaction(() => Promise.resolve())).rejects.toThrow(/already released/);
  });

  it('close their dedicated connection when it is idle', async () => {
    const separate = await fixture.open();
    let manager: EntityManager | undefined;
    await plainTransaction(separate, async (inside) => void (manager = inside));
    expect(manager!.dataSource).not.toBe(separate);
    expect(manager!.dataSource.isInitialized).toBe(true);
    await sleep(1_300);
    expect(manager!.dataSource.isInitialized).toBe(false);
    await plainTransaction(separate, () => Promise.resolve());
  });

  it('reject an in-memory database', async () => {
    const inMemory = await fixture.open({ database: ':memory:', enableWAL: false });
    const lease: Lease = await createLocker().acquire('any');
    for (const attempt of [
      fencedTransaction(inMemory, lease, () => Promise.resolve()),
      plainTransaction(inMemory, () => Promise.resolve()),
    ]) {
      await expect(attempt).rejects.toThrow(LockUsageError);
      await expect(attempt).rejects.toThrow(/in memory/);
    }
  });
});
