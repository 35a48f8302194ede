import { type Lease, lockChannels, Locker, LockOptionsError } from '../../../lib/core/index.js';
import { toFencingTokens } from '../../../lib/fencing/check/to-fencing-tokens.js';
import { failure, LEASE, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

const SHARED = { mode: 'shared' } as const;

describe('shared locks and semaphores', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  const sleep = (ms: number): Promise<void> => new Promise((resolve) => fixture.clock.setTimer(resolve, ms));
  const getOperations = (): string[] => fixture.backend.calls.map(({ operation }) => operation);

  /** Creates a callback that counts its finished calls and the peak number of concurrent calls. */
  function createConcurrencyProbe(workMs = 10): { readonly work: () => Promise<void>; peak: number; done: number } {
    let running = 0;
    const stats = {
      peak: 0,
      done: 0,
      work: async () => {
        stats.peak = Math.max(stats.peak, ++running);
        await sleep(workMs);
        running--;
        stats.done++;
      },
    };
    return stats;
  }

  it('all readers in a process share one hold', async () => {
    const readers = createConcurrencyProbe();
    const all = Array.from({ length: 50 }, () => fixture.locker.using('k', SHARED, readers.work));
    await fixture.clock.advance(10);
    await Promise.all(all);
    expect(readers.peak).toBe(50);
    expect(getOperations()).toEqual(['acquire', 'release']);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('readers in several processes hold the key concurrently, and exclude a writer', async () => {
    const [processA, processB, processC] = [fixture.locker, fixture.createLocker(), fixture.createLocker()];
    const leases = await Promise.all([processA, processB].map((locker) => locker.acquire('k', SHARED)));
    expect(await processC.tryAcquire('k')).toBeUndefined();
    const writer = watch(processC.acquire('k'));
    await fixture.settle();
    await leases[0]!.release();
    await fixture.settle();
    expect(writer.state).toBe('pending');
    await leases[1]!.release();
    await fixture.settle();
    expect(writer.state).toBe('done');
    expect(await processA.tryAcquire('k', SHARED)).toBeUndefined();
    await writer.value!.release();
    await (await processA.acquire('k', SHARED)).release();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('later readers join the existing hold after the backend confirms that no writer is waiting', async () => {
    const first = await fixture.locker.acquire('k', SHARED);
    await fixture.clock.advance(24);
    const early = await fixture.locker.acquire('k', SHARED);
    expect(getOperations()).toEqual(['acquire']);
    await fixture.clock.advance(2);
    const late = await Promise.all([1, 2, 3].map(() => fixture.locker.acquire('k', SHARED)));
    expect(getOperations()).toEqual(['acquire', 'admits']);
    for (const lease of [first, early, ...late]) await lease.release();
    expect(fixture.backend.count('release')).toBe(1);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('a reader that follows readers that had to wait checks immediately for a waiting writer', async () => {
    const writer = await fixture.createLocker().acquire('k');
    const waiting = [1, 2].map(() => fixture.locker.acquire('k', SHARED));
    await fixture.clock.advance(100);
    await writer.release();
    await fixture.clock.advance(10);
    const readers = await Promise.all(waiting);
    expect(fixture.backend.count('admits')).toBe(0);
    readers.push(await fixture.locker.acquire('k', SHARED), await fixture.locker.acquire('k', SHARED));
    expect(fixture.backend.count('admits')).toBe(1);
    for (const lease of readers) await lease.release();
    expect(fixture.backend.count('release')).toBe(1);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('a steady stream of readers does not starve a writer', async () => {
    const other = fixture.createLocker();
    const readers = createConcurrencyProbe(20);
    const stream: Promise<void>[] = [];
    const writer = watch(other.using('k', () => fixture.clock.mono()));
    for (let i = 0; i < 200; i++) {
      stream.push(fixture.locker.using('k', SHARED, readers.work));
      await fixture.clock.advance(5);
    }
    expect(writer.state).toBe('done');
    // The writer waits for the reads in progress, and for those that join within the 25 ms handover window.
    expect(writer.value).toBeLessThanOrEqual(60);
    await fixture.clock.advance(1_000);
    await Promise.all(stream);
    expect(readers.done).toBe(200);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('a reader that does not wait is refused immediately while a writer is waiting', async () => {
    const reader = await fixture.locker.acquire('k', SHARED);
    const other = fixture.createLocker();
    const writer = watch(other.acquire('k'));
    await fixture.clock.advance(30);
    expect(await fixture.locker.tryAcquire('k', SHARED)).toBeUndefined();
    const otherReader = watch(fixture.locker.acquire('k', SHARED));
    await fixture.settle();
    expect(await Promise.all([1, 2].map(() => fixture.locker.tryAcquire('k', SHARED)))).toEqual([undefined, undefined]);
    await reader.release();
    await fixture.settle();
    await writer.value!.release();
    await fixture.clock.advance(200);
    await otherReader.value!.release();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('a reader that exceeds its maxHold does not affect other readers', async () => {
    const brief = await fixture.locker.acquire('k', { ...SHARED, maxHold: 50 });
    const otherReader = await fixture.locker.acquire('k', SHARED);
    await fixture.clock.advance(100);
    expect([brief.state, otherReader.state]).toEqual(['lost', 'held']);
    otherReader.assertHeld();
    expect(await otherReader.release()).toEqual({ released: true });
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('all readers lose their leases when the hold is lost', async () => {
    const leases = await Promise.all([1, 2].map(() => fixture.locker.acquire('k', SHARED)));
    fixture.clock.block(LEASE.ms);
    for (const lease of leases) {
      expect(() => {
        lease.assertHeld();
      }).toThrow(expect.objectContaining({ code: 'LOCK_LOST' }));
      expect(await lease.release()).toEqual({ released: false, reason: 'expired' });
    }
    expect(await fixture.probeToken('k')).toBeDefined();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('keeps the key locked for the longest minHold of its readers', async () => {
    const leases = [
      await fixture.locker.acquire('k', { ...SHARED, minHold: 300 }),
      await fixture.locker.acquire('k', SHARED),
    ];
    for (const lease of leases) await lease.release();
    await fixture.clock.advance(290);
    expect(await fixture.createLocker().tryAcquire('k')).toBeUndefined();
    await fixture.clock.advance(20);
    expect(await fixture.createLocker().tryAcquire('k')).toBeDefined();
  });

  describe('reentrancy', () => {
    it('reentrant readers run concurrently, even while a writer is waiting', async () => {
      const readers = createConcurrencyProbe();
      const done = watch(
        fixture.locker.using('k', SHARED, async () => {
          const writer = fixture.createLocker().using('k', () => 'written');
          await sleep(100);
          await Promise.all([1, 2, 3].map(() => fixture.locker.using('k', SHARED, readers.work)));
          return { writer };
        }),
      );
      await fixture.clock.advance(120);
      await fixture.settle();
      expect([done.state, readers.peak]).toEqual(['done', 3]);
      expect(await done.value!.writer).toBe('written');
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });

    it('a shared call joins an outer exclusive lock', async () => {
      const tokens = await fixture.locker.using('k', (outer) =>
        fixture.locker.using('k', SHARED, (inner) =>
          fixture.locker.using('k', (innermost) => [outer.token, inner.token, innermost.token]),
        ),
      );
      expect(new Set(tokens).size).toBe(1);
    });

    it('rejects an upgrade from shared to exclusive immediately', async () => {
      const attempts = [{}, { wait: 0 }].map((options) =>
        fixture.locker.using('k', SHARED, () => fixture.locker.using('k', options, () => 'upgraded')),
      );
      for (const attempt of attempts) expect(await failure(attempt)).toMatchObject({ code: 'LOCK_USAGE' });
      const manual = fixture.locker.using('k', SHARED, () => fixture.locker.acquire('k'));
      expect(await failure(manual)).toMatchObject({ code: 'LOCK_USAGE' });
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });
  });

  it('a shared lease cannot be used for fencing, because shared tokens are not ordered', async () => {
    const lease = await fixture.locker.acquire('k', SHARED);
    expect(() => toFencingTokens(lease)).toThrow(expect.objectContaining({ code: 'LOCK_USAGE' }));
    await lease.release();
    const writer = await fixture.locker.acquire('k');
    expect(toFencingTokens(writer)).toHaveLength(1);
  });

  describe('with permits', () => {
    it('admits at most `permits` holders across all processes, and eventually serves all callers', async () => {
      const workers = createConcurrencyProbe();
      const lockers = [fixture.locker, fixture.createLocker(), fixture.createLocker()];
      const all = Array.from({ length: 30 }, (_, i) =>
        lockers[i % 3]!.using('k', { permits: 5, wait: '1m' }, workers.work),
      );
      for (let ms = 0; ms < 2_000 && workers.done < 30; ms += 5) await fixture.clock.advance(5);
      await Promise.all(all);
      expect(workers.peak).toBe(5);
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });

    it('concurrent tryAcquire() calls in one process each get a permit until none is left', async () => {
      const attempts = await Promise.all(
        Array.from({ length: 5 }, () => fixture.locker.tryAcquire('k', { permits: 3 })),
      );
      expect(attempts.map((lease) => lease !== undefined)).toEqual([true, true, true, false, false]);
      for (const lease of attempts) await lease?.release();
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });

    it('hands a permit over locally without backend requests', async () => {
      const work = Array.from({ length: 20 }, () => fixture.locker.using('k', { permits: 1 }, () => undefined));
      await fixture.clock.advance(0);
      await Promise.all(work);
      expect(getOperations()).toEqual(['acquire', 'release']);
    });

    it('reentrant calls take turns on the permit of their caller', async () => {
      const workers = createConcurrencyProbe();
      const inner = () => fixture.locker.using('k', { permits: 2 }, workers.work);
      const outer = () => fixture.locker.using('k', { permits: 2 }, () => Promise.all([inner(), inner(), inner()]));
      const all = Promise.all([outer(), outer()]);
      await fixture.clock.advance(40);
      await all;
      expect([workers.peak, workers.done]).toEqual([2, 6]);
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });

    it('publishes an event when another holder specifies fewer permits', async () => {
      const events: unknown[] = [];
      const stop = subscribeTo(lockChannels.permits, (event) => events.push(event));
      try {
        const lowerLimit = await fixture.createLocker().acquire('k', { permits: 2 });
        await fixture.locker.using('k', { permits: 3, label: 'calls' }, () => undefined);
        await lowerLimit.release();
        await fixture.locker.using('k', { permits: 3 }, () => undefined);
      } finally {
        stop();
      }
      expect(events).toEqual([expect.objectContaining({ label: 'calls', permits: 3, counted: 2 })]);
    });
  });

  describe('options', () => {
    it.each([
      [{ mode: 'both' }, 'mode'],
      [{ permits: 0 }, 'permits'],
      [{ permits: 2.5 }, 'permits'],
      [{ permits: 1_001 }, 'permits'],
      [{ permits: 'five' }, 'permits'],
      [{ mode: 'exclusive', permits: 5 }, 'permits'],
    ])('rejects %j', async (options, option) => {
      const error = await failure(fixture.locker.acquire('k', options as never));
      expect(error).toMatchObject({ code: 'LOCK_OPTIONS', option });
    });

    it('rejects shared locks and permits if the backend does not support them', async () => {
      const backend = Object.assign(new Fixture().backend, { shares: false });
      const locker = new Locker(backend);
      expect(await failure(locker.acquire('k', SHARED))).toBeInstanceOf(LockOptionsError);
      expect(await failure(locker.acquire('k', { permits: 2 }))).toMatchObject({ option: 'mode' });
    });

    it('`mode` and `permits` cannot be defaults for all locks', () => {
      expect(() => new Fixture(SHARED)).toThrow('Option `mode`');
      expect(() => new Fixture({ permits: 2 })).toThrow('Option `permits`');
    });
  });

  it('rejects a shared acquire() inside a shared lock, because it could deadlock with a waiting writer', async () => {
    const leases: Lease[] = [];
    const error = await failure(
      fixture.locker.using('k', SHARED, async () => leases.push(await fixture.locker.acquire('k', SHARED))),
    );
    expect(error).toMatchObject({ code: 'LOCK_USAGE' });
  });
});
