import { jest } from '@jest/globals';
import { ConnectionScheduler } from '../../../../lib/backends/sql/pool/connection-scheduler.js';
import { Batcher } from '../../../../lib/backends/sql/pool/batcher.js';
import { createPostgresBatch } from '../../../../lib/backends/sql/postgres/postgres.batch.js';
import { Gate } from '../../../integration/nest/gate.js';

describe('batches of SQL statements', () => {
  let lanes: ConnectionScheduler;

  beforeEach(() => {
    jest.useFakeTimers();
    lanes = new ConnectionScheduler(2, 60_000);
  });
  afterEach(() => jest.useRealTimers());

  /** Occupies the lane until the gate opens. */
  function crowd(): Gate {
    const gate = new Gate();
    for (let i = 0; i < 2; i++) void lanes.run('acquirer', () => gate.pass());
    return gate;
  }

  function failingWith(code: string) {
    const batches = new Batcher(
      lanes,
      'acquirer',
      createPostgresBatch(() => Promise.reject(Object.assign(new Error('failed'), { code }))),
    );
    crowd().open();
    return { batches, added: batches.add('k') };
  }

  it.each(['ECONNRESET', 'XX000', '57P01'])(
    'the caller gets %s, because the batch may have been committed',
    async (code) => {
      await expect(failingWith(code).added).rejects.toMatchObject({ code });
    },
  );

  it.each(['40001', '42601', '22P05'])('after %s keys go alone for a while', async (code) => {
    const { batches, added } = failingWith(code);
    expect(await added).toBeUndefined();
    crowd();
    expect(batches.shouldBatch).toBe(false);
    jest.advanceTimersByTime(10_000);
    expect(batches.shouldBatch).toBe(true);
  });

  it('the pause doubles with each failure up to 10 s, and a success resets it', async () => {
    const run = jest.fn(() => Promise.reject<Map<string, never>>(new Error('failed')));
    const batches = new Batcher(lanes, 'acquirer', { run, isRolledBack: () => false });
    const nextPause = async (): Promise<number> => {
      crowd().open();
      await Promise.allSettled([batches.add('k')]);
      const gate = crowd();
      let ms = 0;
      for (; !batches.shouldBatch; ms += 50) jest.advanceTimersByTime(50);
      gate.open();
      return ms;
    };
    for (const ms of [50, 100, 200, 400, 800, 1600, 3200, 6400, 10_000]) expect(await nextPause()).toBe(ms);
    run.mockResolvedValueOnce(new Map<string, never>());
    expect([await nextPause(), await nextPause()]).toEqual([0, 50]);
  });

  it('keys are sorted, and join no batch that is old or full', async () => {
    const sent: string[][] = [];
    const batches = new Batcher(
      lanes,
      'acquirer',
      createPostgresBatch(([keys]) => {
        sent.push(keys as string[]);
        return Promise.resolve({ rows: [], rowCount: 0, sent: 0 });
      }),
    );
    const gate = crowd();
    const added = [batches.add('b'), batches.add('a')];
    jest.advanceTimersByTime(101);
    for (let i = 0; i < 65; i++) added.push(batches.add(String(i)));
    gate.open();
    await Promise.all(added);
    expect(sent[0]).toEqual(['a', 'b']);
    expect(sent.map(({ length }) => length)).toEqual([2, 64, 1]);
  });
});
