import { jest } from '@jest/globals';
import { createStalledError } from '../../../../lib/backends/sql/pool/abandoned-sessions.js';
import { Batcher } from '../../../../lib/backends/sql/pool/batcher.js';
import { ConnectionScheduler } from '../../../../lib/backends/sql/pool/connection-scheduler.js';
import { createPostgresBatch } from '../../../../lib/backends/sql/postgres/postgres.batch.js';
import { Gate } from '../../../support/gate.js';

describe('Batcher for SQL statements', () => {
  let scheduler: ConnectionScheduler;

  beforeEach(() => {
    jest.useFakeTimers();
    scheduler = new ConnectionScheduler(2, 60_000);
  });
  afterEach(() => jest.useRealTimers());

  /** Occupies the acquirers' connections until the gate opens. */
  function occupyConnections(): Gate {
    const gate = new Gate();
    for (let i = 0; i < 2; i++) void scheduler.run('acquirer', () => gate.pass());
    return gate;
  }

  function addToFailingBatch(code: string) {
    const batches = new Batcher(
      scheduler,
      'acquirer',
      createPostgresBatch(() => Promise.reject(Object.assign(new Error('failed'), { code }))),
    );
    occupyConnections().open();
    return { batches, added: batches.add('k') };
  }

  it.each(['ECONNRESET', 'XX000', '57P01'])(
    'passes %s to the caller, because the batch may have been committed',
    async (code) => {
      await expect(addToFailingBatch(code).added).rejects.toMatchObject({ code });
    },
  );

  it('leaves each key to its own statement while an earlier batch is stalled', async () => {
    const statement = createPostgresBatch(() => Promise.reject(createStalledError()));
    expect(await new Batcher(scheduler, 'acquirer', statement).add('k')).toBeUndefined();
  });

  it.each(['40001', '42601', '22P05'])('pauses batching after %s', async (code) => {
    const { batches, added } = addToFailingBatch(code);
    expect(await added).toBeUndefined();
    occupyConnections();
    expect(batches.shouldBatch).toBe(false);
    jest.advanceTimersByTime(10_000);
    expect(batches.shouldBatch).toBe(true);
  });

  it('doubles the pause with each failure, up to 10 s, and resets it after a success', async () => {
    const run = jest.fn(() => Promise.reject<Map<string, never>>(new Error('failed')));
    const batches = new Batcher(scheduler, 'acquirer', { run, isRolledBack: () => false });
    const nextPause = async (): Promise<number> => {
      occupyConnections().open();
      await Promise.allSettled([batches.add('k')]);
      const gate = occupyConnections();
      let ms = 0;
      for (; !batches.shouldBatch; ms += 50) jest.advanceTimersByTime(50);
      gate.open();
      return ms;
    };
    for (const ms of [50, 100, 200, 400, 800, 1600, 3200, 6400, 10_000]) expect(await nextPause()).toBe(ms);
    run.mockResolvedValueOnce(new Map<string, never>());
    expect([await nextPause(), await nextPause()]).toEqual([0, 50]);
  });

  it('sorts the keys, and starts a new batch when the current one is old or full', async () => {
    const sent: string[][] = [];
    const batches = new Batcher(
      scheduler,
      'acquirer',
      createPostgresBatch((column) => {
        sent.push(column(0) as string[]);
        return Promise.resolve({ rows: [], rowCount: 0, sent: 0 });
      }),
    );
    const gate = occupyConnections();
    const added = [batches.add('b'), batches.add('a')];
    jest.advanceTimersByTime(101);
    for (let i = 0; i < 65; i++) added.push(batches.add(String(i)));
    gate.open();
    await Promise.all(added);
    expect(sent[0]).toEqual(['a', 'b']);
    expect(sent.map(({ length }) => length)).toEqual([2, 64, 1]);
  });
});
