import { type Lease, lockChannels, Locker, LockOptionsError } from '../../../lib/core/index.js';
import { toFencingTokens } from '../../../lib/fencing/to-fencing-tokens.js';
import { hear } from '../../support/hear.js';
import { failure, LEASE, NOTHING, Stage, watch } from './support/stage.js';

const SHARED = { mode: 'shared' } as const;

describe('a key that several hold together', () => {
  let stage: Stage;
  beforeEach(() => (stage = new Stage()));

  const sleep = (ms: number): Promise<void> => new Promise((resolve) => stage.clock.setTimer(resolve, ms));
  const operations = (): string[] => stage.store.calls.map(({ operation }) => operation);

  /** Counts how many are at work at the same time. */
  function crowd(workMs = 10): { readonly work: () => Promise<void>; most: number; done: number } {
    let now = 0;
    const seen = {
      most: 0,
      done: 0,
      work: async () => {
        seen.most = Math.max(seen.most, ++now);
        await sleep(workMs);
        now--;
        seen.done++;
      },
    };
    return seen;
  }

  it('all readers of a process stand on one hold', async () => {
    const readers = crowd();
    const all = Array.from({ length: 50 }, () => stage.locker.using('k', SHARED, readers.work));
    await stage.clock.advance(10);
    await Promise.all(all);
    expect(readers.most).toBe(50);
    expect(operations()).toEqual(['acquire', 'release']);
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('readers of several processes read side by side, and nobody has the key alone meanwhile', async () => {
    const [one, two, three] = [stage.locker, stage.other(), stage.other()];
    const leases = await Promise.all([one, two].map((locker) => locker.acquire('k', SHARED)));
    expect(await three.tryAcquire('k')).toBeUndefined();
    const alone = watch(three.acquire('k'));
    await stage.settle();
    await leases[0]!.release();
    await stage.settle();
    expect(alone.state).toBe('pending');
    await leases[1]!.release();
    await stage.settle();
    expect(alone.state).toBe('done');
    expect(await one.tryAcquire('k', SHARED)).toBeUndefined();
    await alone.value!.release();
    await (await one.acquire('k', SHARED)).release();
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('readers who come later ask the store first, and begin in the same hold if nobody waits for the key alone', async () => {
    const first = await stage.locker.acquire('k', SHARED);
    await stage.clock.advance(24);
    const early = await stage.locker.acquire('k', SHARED);
    expect(operations()).toEqual(['acquire']);
    await stage.clock.advance(2);
    const late = await Promise.all([1, 2, 3].map(() => stage.locker.acquire('k', SHARED)));
    expect(operations()).toEqual(['acquire', 'admits']);
    for (const lease of [first, early, ...late]) await lease.release();
    expect(stage.store.count('release')).toBe(1);
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('who comes after readers that have waited asks the store first, at once: somebody may wait behind them', async () => {
    const alone = await stage.other().acquire('k');
    const waiting = [1, 2].map(() => stage.locker.acquire('k', SHARED));
    await stage.clock.advance(100);
    await alone.release();
    await stage.clock.advance(10);
    const readers = await Promise.all(waiting);
    expect(stage.store.count('admits')).toBe(0);
    readers.push(await stage.locker.acquire('k', SHARED), await stage.locker.acquire('k', SHARED));
    expect(stage.store.count('admits')).toBe(1);
    for (const lease of readers) await lease.release();
    expect(stage.store.count('release')).toBe(1);
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('a steady stream of readers lets in who wants the key alone', async () => {
    const other = stage.other();
    const readers = crowd(20);
    const stream: Promise<void>[] = [];
    const alone = watch(other.using('k', () => stage.clock.mono()));
    for (let i = 0; i < 200; i++) {
      stream.push(stage.locker.using('k', SHARED, readers.work));
      await stage.clock.advance(5);
    }
    expect(alone.state).toBe('done');
    // The reads under way, and those that may begin within 25 ms.
    expect(alone.value).toBeLessThanOrEqual(60);
    await stage.clock.advance(1_000);
    await Promise.all(stream);
    expect(readers.done).toBe(200);
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('who does not want to wait is told at once while somebody waits for the key alone', async () => {
    const reader = await stage.locker.acquire('k', SHARED);
    const other = stage.other();
    const alone = watch(other.acquire('k'));
    await stage.clock.advance(30);
    expect(await stage.locker.tryAcquire('k', SHARED)).toBeUndefined();
    const patient = watch(stage.locker.acquire('k', SHARED));
    await stage.settle();
    expect(await Promise.all([1, 2].map(() => stage.locker.tryAcquire('k', SHARED)))).toEqual([undefined, undefined]);
    await reader.release();
    await stage.settle();
    await alone.value!.release();
    await stage.clock.advance(200);
    await patient.value!.release();
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('a reader that is stopped takes no other one with it', async () => {
    const brief = await stage.locker.acquire('k', { ...SHARED, maxHold: 50 });
    const patient = await stage.locker.acquire('k', SHARED);
    await stage.clock.advance(100);
    expect([brief.state, patient.state]).toEqual(['lost', 'held']);
    patient.assertHeld();
    expect(await patient.release()).toEqual({ released: true });
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('all readers of a hold that is lost are told', async () => {
    const leases = await Promise.all([1, 2].map(() => stage.locker.acquire('k', SHARED)));
    stage.clock.block(LEASE.ms);
    for (const lease of leases) {
      expect(() => {
        lease.assertHeld();
      }).toThrow(expect.objectContaining({ code: 'LOCK_LOST' }));
      expect(await lease.release()).toEqual({ released: false, reason: 'expired' });
    }
    expect(await stage.freeToken('k')).toBeDefined();
    expect(await stage.residue()).toEqual(NOTHING);
  });

  it('keeps the key from others for the longest minHold', async () => {
    const leases = [
      await stage.locker.acquire('k', { ...SHARED, minHold: 300 }),
      await stage.locker.acquire('k', SHARED),
    ];
    for (const lease of leases) await lease.release();
    await stage.clock.advance(290);
    expect(await stage.other().tryAcquire('k')).toBeUndefined();
    await stage.clock.advance(20);
    expect(await stage.other().tryAcquire('k')).toBeDefined();
  });

  describe('inside of work that holds it', () => {
    it('readers join, side by side, also while somebody waits for the key alone', async () => {
      const readers = crowd();
      const done = watch(
        stage.locker.using('k', SHARED, async () => {
          const alone = stage.other().using('k', () => 'alone');
          await sleep(100);
          await Promise.all([1, 2, 3].map(() => stage.locker.using('k', SHARED, readers.work)));
          return { alone };
        }),
      );
      await stage.clock.advance(120);
      await stage.settle();
      expect([done.state, readers.most]).toEqual(['done', 3]);
      expect(await done.value!.alone).toBe('alone');
      expect(await stage.residue()).toEqual(NOTHING);
    });

    it('the exclusive lock covers a shared one', async () => {
      const tokens = await stage.locker.using('k', (outer) =>
        stage.locker.using('k', SHARED, (inner) =>
          stage.locker.using('k', (innermost) => [outer.token, inner.token, innermost.token]),
        ),
      );
      expect(new Set(tokens).size).toBe(1);
    });

    it('who shares a key cannot have it alone: it is told at once', async () => {
      const attempts = [{}, { wait: 0 }].map((options) =>
        stage.locker.using('k', SHARED, () => stage.locker.using('k', options, () => 'alone')),
      );
      for (const attempt of attempts) expect(await failure(attempt)).toMatchObject({ code: 'LOCK_USAGE' });
      const byHand = stage.locker.using('k', SHARED, () => stage.locker.acquire('k'));
      expect(await failure(byHand)).toMatchObject({ code: 'LOCK_USAGE' });
      expect(await stage.residue()).toEqual(NOTHING);
    });
  });

  it('guards nothing: tokens of those who share a key have no order', async () => {
    const lease = await stage.locker.acquire('k', SHARED);
    expect(() => toFencingTokens(lease)).toThrow(expect.objectContaining({ code: 'LOCK_USAGE' }));
    await lease.release();
    const alone = await stage.locker.acquire('k');
    expect(toFencingTokens(alone)).toHaveLength(1);
  });

  describe('with permits', () => {
    it('lets so many in, over all processes, and the others one after another', async () => {
      const workers = crowd();
      const lockers = [stage.locker, stage.other(), stage.other()];
      const all = Array.from({ length: 30 }, (_, i) =>
        lockers[i % 3]!.using('k', { permits: 5, wait: '1m' }, workers.work),
      );
      for (let ms = 0; ms < 2_000 && workers.done < 30; ms += 5) await stage.clock.advance(5);
      await Promise.all(all);
      expect(workers.most).toBe(5);
      expect(await stage.residue()).toEqual(NOTHING);
    });

    it('each of one process that does not want to wait gets one, as long as there are any', async () => {
      const tries = await Promise.all(Array.from({ length: 5 }, () => stage.locker.tryAcquire('k', { permits: 3 })));
      expect(tries.map((lease) => lease !== undefined)).toEqual([true, true, true, false, false]);
      for (const lease of tries) await lease?.release();
      expect(await stage.residue()).toEqual(NOTHING);
    });

    it('passes a permit on without asking the store, for a moment', async () => {
      const work = Array.from({ length: 20 }, () => stage.locker.using('k', { permits: 1 }, () => undefined));
      await stage.clock.advance(0);
      await Promise.all(work);
      expect(operations()).toEqual(['acquire', 'release']);
    });

    it('those who are called inside of a permit use the same one, in turns', async () => {
      const workers = crowd();
      const inner = () => stage.locker.using('k', { permits: 2 }, workers.work);
      const outer = () => stage.locker.using('k', { permits: 2 }, () => Promise.all([inner(), inner(), inner()]));
      const all = Promise.all([outer(), outer()]);
      await stage.clock.advance(40);
      await all;
      expect([workers.most, workers.done]).toEqual([2, 6]);
      expect(await stage.residue()).toEqual(NOTHING);
    });

    it('tells of a caller who names fewer', async () => {
      const told: unknown[] = [];
      const stop = hear(lockChannels.permits, (event) => told.push(event));
      try {
        const few = await stage.other().acquire('k', { permits: 2 });
        await stage.locker.using('k', { permits: 3, label: 'calls' }, () => undefined);
        await few.release();
        await stage.locker.using('k', { permits: 3 }, () => undefined);
      } finally {
        stop();
      }
      expect(told).toEqual([expect.objectContaining({ label: 'calls', permits: 3, counted: 2 })]);
    });
  });

  describe('options', () => {
    it.each([
      [{ mode: 'both' }, 'mode'],
      [{ permits: 0 }, 'permits'],
      [{ permits: 2.5 }, 'permits'],
      [{ permits: 1_001 }, 'permits'],
      [{ permits: '5' }, 'permits'],
      [{ mode: 'exclusive', permits: 5 }, 'permits'],
    ])('%j is refused', async (options, option) => {
      const error = await failure(stage.locker.acquire('k', options as never));
      expect(error).toMatchObject({ code: 'LOCK_OPTIONS', option });
    });

    it('a store that lets nobody share a key says so', async () => {
      const store = Object.assign(new Stage().store, { shares: false });
      const lonely = new Locker(store);
      expect(await failure(lonely.acquire('k', SHARED))).toBeInstanceOf(LockOptionsError);
      expect(await failure(lonely.acquire('k', { permits: 2 }))).toMatchObject({ option: 'mode' });
    });

    it('sharing is no default for all locks', () => {
      expect(() => new Stage(SHARED)).toThrow('Option `mode`');
      expect(() => new Stage({ permits: 2 })).toThrow('Option `permits`');
    });
  });

  it('a reader by hand is no joined one: it would wait for who waits for the key alone', async () => {
    const leases: Lease[] = [];
    const error = await failure(
      stage.locker.using('k', SHARED, async () => leases.push(await stage.locker.acquire('k', SHARED))),
    );
    expect(error).toMatchObject({ code: 'LOCK_USAGE' });
  });
});
