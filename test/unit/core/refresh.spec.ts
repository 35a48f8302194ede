import {
  findCurrentLease,
  lockChannels,
  Locker,
  LockUsageError,
  type RefreshOptions,
} from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { blackhole, fails, FaultyBackend, never, pause } from '../../support/core/faulty-backend.js';
import { failure, gate, listenForWarnings, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

allowWarnings(/^NESTJS_LOCKED_CACHE Another process just loaded/);

const MINUTE = 60_000;
const TIMES = { fresh: '5m', stale: '1h' } as const;
const LOAD_MS = 200;

describe('locks.refresh', () => {
  let fixture: Fixture;
  let cache: FakeCache;
  /** Three lockers, each simulating one process. */
  let lockers: readonly Locker[];
  let loads: number;
  let warnings: ReturnType<typeof listenForWarnings>;
  let backgroundErrors: unknown[];
  let unsubscribe: () => void;

  beforeEach(() => {
    fixture = new Fixture();
    cache = new FakeCache(fixture.clock);
    lockers = [fixture.locker, fixture.createLocker(), fixture.createLocker()];
    loads = 0;
    warnings = listenForWarnings();
    backgroundErrors = [];
    unsubscribe = subscribeTo(lockChannels.trouble, ({ error }) => backgroundErrors.push(error));
  });
  afterEach(() => {
    warnings.stop();
    unsubscribe();
  });

  const advance = async (ms: number): Promise<void> => {
    await fixture.clock.advance(ms);
    await fixture.settle();
  };
  const load = async (): Promise<string> => {
    const number = ++loads;
    await pause(fixture.clock, LOAD_MS);
    return `value ${number}`;
  };
  const refresh = (locker: Locker, work: () => unknown = load, options: RefreshOptions = TIMES): Promise<unknown> =>
    locker.refresh(cache, 'rates', options, work);
  /** Calls `refresh()` concurrently from `callers` callers in each process. */
  const refreshInAll = (callers = 1): Promise<unknown[]> =>
    Promise.all(lockers.flatMap((locker) => Array.from({ length: callers }, () => refresh(locker))));
  const seedCache = async (value: unknown): Promise<void> => {
    expect(await refresh(fixture.locker, () => value)).toBe(value);
  };

  describe('cache stampede prevention', () => {
    test('loads a missing value once, and returns it to all callers', async () => {
      const refused: unknown[] = [];
      const stop = subscribeTo(lockChannels.refused, ({ code }) => refused.push(code));
      const all = watch(refreshInAll(100));
      await advance(2 * LOAD_MS);
      expect(all.value).toEqual(Array.from({ length: 300 }, () => 'value 1'));
      stop();
      expect([loads, warnings.seen, backgroundErrors, refused]).toEqual([1, [], [], []]);
      expect(await cache.get('rates')).toBe('value 1');
    });

    test('reloads a stale value once, while callers get the stale value immediately', async () => {
      await seedCache('old');
      await advance(5 * MINUTE - 1);
      expect(await refreshInAll()).toEqual(['old', 'old', 'old']);
      expect(loads).toBe(0);

      await advance(1);
      expect(await refreshInAll(100)).toEqual(Array.from({ length: 300 }, () => 'old'));
      await advance(2 * LOAD_MS);
      expect([loads, await refreshInAll()]).toEqual([1, ['value 1', 'value 1', 'value 1']]);
    });

    test('loads once when the value is older than `fresh` plus `stale`', async () => {
      await seedCache('old');
      await advance(65 * MINUTE);
      const all = watch(refreshInAll());
      await advance(2 * LOAD_MS);
      expect([loads, all.value]).toEqual([1, ['value 1', 'value 1', 'value 1']]);
    });

    test('loads once despite clock skew, and when the load takes longer than the TTL of the value', async () => {
      const behind = new Locker(new FaultyBackend(fixture.clock, fixture.real), {
        clock: {
          mono: () => fixture.clock.mono(),
          wall: () => fixture.clock.wall() - 10 * MINUTE,
          setTimer: (callback, ms) => fixture.clock.setTimer(callback, ms),
        },
      });
      lockers = [behind, ...lockers];
      const all = watch(refreshInAll());
      await advance(2 * LOAD_MS);
      expect([loads, all.value]).toEqual([1, Array.from({ length: 4 }, () => 'value 1')]);

      const short = { fresh: LOAD_MS / 2 };
      const slow = watch(Promise.all(lockers.map((locker) => locker.refresh(cache, 'slow', short, load))));
      await advance(5 * LOAD_MS);
      expect([slow.value, warnings.seen]).toEqual([Array.from({ length: 4 }, () => 'value 2'), []]);
    });

    test('loads in one process after another when each value expires before the next process reads it', async () => {
      cache.fault = (operation) => (operation === 'get' && loads > 0 ? pause(fixture.clock, 50) : undefined);
      const all = watch(Promise.all(lockers.map((locker) => refresh(locker, load, { fresh: 10 }))));
      await advance(5 * LOAD_MS);
      expect([all.value, warnings.seen]).toEqual([['value 1', 'value 2', 'value 3'], []]);
    });

    test('exactly one other process takes over when the loading process crashes', async () => {
      fixture.backend.always.renew = fixture.backend.always.release = blackhole;
      // A load may take longer than the TTL of its value.
      const short = { fresh: '1s' } as const;
      void refresh(fixture.locker, () => (loads++, never()), short);
      await fixture.settle();
      const waiting = lockers
        .slice(1)
        .flatMap((locker) => Array.from({ length: 10 }, () => refresh(locker, load, short)));
      const refreshOtherKeys = watch(Promise.all(waiting));
      await advance(9_000);
      expect([loads, refreshOtherKeys.state]).toEqual([1, 'pending']);
      await advance(2_000);
      expect(refreshOtherKeys.value).toEqual(Array.from({ length: 20 }, () => 'value 2'));
      expect([loads, warnings.seen]).toEqual([2, []]);
    });

    test('a caller loads the value itself after `wait` has expired', async () => {
      const slow = watch(refresh(fixture.locker, () => never()));
      await fixture.settle();
      const impatient = watch(refresh(lockers[1]!, load, { ...TIMES, wait: '1s' }));
      await advance(999);
      expect([loads, impatient.state]).toEqual([0, 'pending']);
      await advance(LOAD_MS + 100);
      expect([impatient.value, slow.state]).toEqual(['value 1', 'pending']);
    });

    test('is not delayed by a lock on the same key, or by a default `minHold`', async () => {
      await fixture.createLocker().acquire('rates');
      lockers = [fixture.createLocker({ minHold: '1m' }), fixture.createLocker({ minHold: '1m' })];
      const all = watch(refreshInAll());
      await advance(2 * LOAD_MS);
      expect([all.value, loads]).toEqual([['value 1', 'value 1'], 1]);
    });

    test('a background reload does not inherit the async context of its caller', async () => {
      await seedCache('old');
      await advance(6 * MINUTE);
      const held: unknown[] = [];
      const work = async (): Promise<unknown> => {
        const rates = await refresh(fixture.locker, () => {
          held.push(findCurrentLease('order'));
          // Not a recursive call: the load of 'order' triggered this reload, but does not wait for it.
          return fixture.locker.refresh(cache, 'order', TIMES, load);
        });
        await pause(fixture.clock, LOAD_MS);
        return rates;
      };
      const order = watch(fixture.locker.using('order', () => fixture.locker.refresh(cache, 'order', TIMES, work)));
      await advance(LOAD_MS);
      expect([order.value, held, backgroundErrors]).toEqual(['old', [undefined], []]);
      expect(await cache.get('rates')).toBe('old');
    });

    test('supports two cache layers with the same key', async () => {
      const near = new FakeCache(fixture.clock);
      expect(
        await fixture.locker.refresh(near, 'rates', { fresh: 1_000 }, () => refresh(fixture.locker, () => 7)),
      ).toBe(7);
      expect([await near.get('rates'), await cache.get('rates')]).toEqual([7, 7]);
    });
  });

  describe('a failed load', () => {
    const fault = new Error('callback failed');
    const broken = (): Promise<never> => {
      loads++;
      return Promise.reject(fault);
    };

    test('rejects all callers in its process and writes no value, and the next process loads again', async () => {
      const first = Promise.allSettled([refresh(fixture.locker, broken), refresh(fixture.locker, broken)]);
      const second = watch(refresh(lockers[1]!));
      await advance(2 * LOAD_MS);
      expect(await first).toEqual([1, 2].map(() => ({ status: 'rejected', reason: fault })));
      expect([second.value, loads, cache.written, warnings.seen]).toEqual(['value 2', 2, ['rates'], []]);
    });

    test('keeps the stale value, reports a background error, and is not retried for one second', async () => {
      await seedCache('old');
      await advance(6 * MINUTE);
      for (let i = 0; i < 10; i++) {
        expect(await refresh(fixture.locker, broken)).toBe('old');
        await advance(99);
      }
      expect([loads, backgroundErrors]).toEqual([1, [fault]]);
      await advance(100);
      expect(await refresh(fixture.locker)).toBe('old');
      await advance(2 * LOAD_MS);
      expect([await refresh(fixture.locker), cache.written]).toEqual(['value 2', ['rates', 'rates']]);
    });

    test('rejects the caller when the stale value has expired', async () => {
      await seedCache('old');
      await advance(65 * MINUTE);
      expect(await failure(refresh(fixture.locker, broken))).toBe(fault);
    });
  });

  describe('loading without the lock', () => {
    test('each process loads once when the lock backend is unavailable', async () => {
      const backends = lockers.map(() => new FaultyBackend(fixture.clock, fixture.real));
      for (const backend of backends) backend.always.acquire = fails(new Error('unavailable'));
      lockers = backends.map((backend) => new Locker(backend, { clock: fixture.clock }));
      const all = watch(refreshInAll(100));
      await advance(2 * LOAD_MS);
      expect([all.state, loads, backgroundErrors.length]).toEqual(['done', 3, 3]);
      expect(backgroundErrors[0]).toMatchObject({ code: 'LOCK_BACKEND' });
    });

    test('loads only once when a cache miss arrives after the load has finished', async () => {
      fixture.backend.always.acquire = fails(new Error('unavailable'));
      const late = gate();
      cache.replyDelays.push(late.opened);
      const both = watch(Promise.all([refresh(fixture.locker), refresh(fixture.locker)]));
      await advance(LOAD_MS);
      expect([loads, await cache.get('rates')]).toEqual([1, 'value 1']);
      late.open();
      await advance(LOAD_MS);
      expect([both.value, loads]).toEqual([['value 1', 'value 1'], 1]);
    });

    test('loads the value when the lock backend does not reply', async () => {
      fixture.backend.always.acquire = blackhole;
      const call = watch(refresh(fixture.locker));
      await advance(2_000 + 2 * LOAD_MS);
      expect(call.value).toBe('value 1');
    });

    test('each process loads separately and warns only once when the cache is not shared', async () => {
      const backends = lockers.map(() => new FaultyBackend(fixture.clock, fixture.real));
      const processes = backends.map((backend) => ({
        locker: new Locker(backend, { clock: fixture.clock }),
        cache: new FakeCache(fixture.clock),
      }));
      const refreshInOwnCaches = (key: string) =>
        watch(Promise.all(processes.map((instance) => instance.locker.refresh(instance.cache, key, TIMES, load))));
      const first = refreshInOwnCaches('rates');
      await advance(LOAD_MS);
      // The second and third processes find no value after waiting, and then load concurrently.
      expect(loads).toBe(3);
      await advance(LOAD_MS);
      expect([first.state, warnings.seen]).toEqual(['done', ['LockWarning', 'LockWarning']]);

      await advance(2 * 60 * MINUTE);
      const countAcquires = (): number => backends.reduce((sum, backend) => sum + backend.count('acquire'), 0);
      const before = countAcquires();
      const again = refreshInOwnCaches('rates');
      await advance(LOAD_MS);
      // Only the first process still uses the lock, because it never waited without finding a value.
      expect([again.state, loads, countAcquires() - before]).toEqual(['done', 6, 1]);
      const other = refreshInOwnCaches('prices');
      await advance(3 * LOAD_MS);
      expect([other.state, warnings.seen.length]).toEqual(['done', 2]);
    });

    test('each process loads separately until the cache accepts the value again', async () => {
      const rejectWrite = (operation: string, key: string): void => {
        if (operation === 'set' && key === 'rates') throw new Error('too large');
      };
      const [, second] = lockers;
      // Lets a value expire, so that only its metadata remains in the cache.
      await seedCache('small');
      await advance(65 * MINUTE + 1);
      cache.fault = rejectWrite;
      const both = watch(Promise.all([refresh(fixture.locker), refresh(second!)]));
      await advance(3 * LOAD_MS);
      expect(both.value).toEqual(['value 1', 'value 2']);
      expect([warnings.seen, backgroundErrors[0]]).toEqual([['LockWarning'], new Error('too large')]);

      cache.fault = undefined;
      await seedCache('small');
      expect(await refresh(second!)).toBe('small');
      await advance(2 * 60 * MINUTE);
      const all = watch(refreshInAll());
      await advance(2 * LOAD_MS);
      expect([all.state, loads]).toEqual(['done', 3]);
    });

    test('keeps a stale value when the cache rejects the new one, and does not reload for one second', async () => {
      await seedCache('old');
      await advance(6 * MINUTE);
      cache.fault = (operation, key) => {
        if (operation === 'set' && key === 'rates') throw new Error('too large');
      };
      for (let i = 0; i < 11; i++) {
        expect(await refresh(fixture.locker)).toBe('old');
        await advance(LOAD_MS / 2);
      }
      expect(loads).toBe(1);
      await advance(LOAD_MS);
      expect(await refresh(fixture.locker)).toBe('old');
      await advance(LOAD_MS);
      expect(loads).toBe(2);
    });

    test.each([
      ['fails', () => Promise.reject(new Error('cache is down')), 0],
      ['does not reply', never, 2_000],
    ])('callers of one process share a load when the cache %s', async (_, fault, ms) => {
      cache.fault = fault;
      const all = watch(Promise.all([refresh(fixture.locker), refresh(fixture.locker)]));
      await advance(ms + LOAD_MS);
      expect([all.value, loads]).toEqual([['value 1', 'value 1'], 1]);
      expect(backgroundErrors).toHaveLength(2);
    });
  });

  test('tolerates a slow cache call while other calls get replies, but times out a lost reply', async () => {
    const replyDelays: Record<string, number> = { slow: 5_000, lost: Infinity };
    cache.fault = (operation, key) => {
      const ms = replyDelays[key];
      if (operation === 'set' || ms === undefined) return undefined;
      return ms === Infinity ? never() : pause(fixture.clock, ms);
    };
    const [slow, lost] = ['slow', 'lost'].map((key) => watch(fixture.locker.refresh(cache, key, TIMES, () => key)));
    const refreshOtherKeys = async (from: number, to: number): Promise<void> => {
      for (let i = from; i < to; i++) {
        await fixture.locker.refresh(cache, `other ${i}`, TIMES, () => i);
        await advance(1_000);
      }
    };
    await refreshOtherKeys(0, 29);
    expect([slow?.value, lost?.state, backgroundErrors]).toEqual(['slow', 'pending', []]);
    await refreshOtherKeys(29, 32);
    expect([lost?.value, backgroundErrors]).toEqual([
      'lost',
      [new Error('The cache passed to refresh() did not reply within 30000 ms. Check that it is reachable.')],
    ]);
  });

  test('does not write the value if the process was paused past its lease during the load', async () => {
    const woken = gate();
    const stopped = refresh(fixture.locker, () => woken.opened.then(() => 'old'));
    await fixture.settle();
    fixture.clock.block(30_000);
    expect(await refresh(lockers[1]!, () => 'new')).toBe('new');
    woken.open();
    expect(await stopped).toBe('old');
    expect([await cache.get('rates'), await refresh(fixture.locker)]).toEqual(['new', 'new']);
  });

  describe.each(['block', 'sleep'] as const)('a process that is frozen between requests (clock.%s)', (freeze) => {
    const seedAndStartReload = async (work: () => unknown): Promise<void> => {
      await seedCache('old');
      await advance(6 * MINUTE);
      expect(await refresh(fixture.locker, work)).toBe('old');
      await fixture.settle();
    };

    test.each([
      ['is still running', 0],
      ['has just ended', LOAD_MS],
    ])('waits for a new value if the interrupted reload %s', async (_, runsForMs) => {
      await seedAndStartReload(load);
      fixture.backend.always.renew = blackhole;
      fixture.clock[freeze](MINUTE);
      await advance(runsForMs);
      const next = watch(refresh(fixture.locker));
      await advance(2 * LOAD_MS);
      expect([next.value, await cache.get('rates')]).toEqual(['value 2', 'value 2']);

      await advance(6 * MINUTE);
      expect(await refresh(fixture.locker)).toBe('value 2');
    });

    test('an interrupted reload without the lock does not overwrite the new value', async () => {
      fixture.backend.always.acquire = fails(new Error('unavailable'));
      const woken = gate();
      await seedAndStartReload(() => woken.opened.then(() => 'from before the pause'));
      fixture.clock[freeze](MINUTE);
      expect(await refresh(fixture.locker, () => 'new')).toBe('new');
      woken.open();
      await fixture.settle();
      expect(await cache.get('rates')).toBe('new');
    });

    test('returns to background reloads after another process has replaced the value', async () => {
      await seedAndStartReload(load);
      fixture.backend.always.renew = blackhole;
      fixture.clock[freeze](MINUTE);
      await advance(LOAD_MS);
      await advance(MINUTE);
      await refresh(lockers[1]!, () => 'from another process');
      await fixture.settle();
      expect(await refresh(fixture.locker)).toBe('from another process');

      await advance(6 * MINUTE);
      const next = watch(refresh(fixture.locker));
      await fixture.settle();
      expect(next.value).toBe('from another process');
    });

    test('returns the stale value if the new load fails', async () => {
      await seedAndStartReload(never);
      fixture.clock[freeze](MINUTE);
      const fault = new Error('callback failed');
      expect(await refresh(fixture.locker, () => Promise.reject(fault))).toBe('old');
      expect(backgroundErrors).toContain(fault);
    });

    test('does not return the result of the interrupted reload after the value has expired', async () => {
      await seedAndStartReload(load);
      fixture.clock[freeze](120 * MINUTE);
      const next = watch(refresh(fixture.locker));
      await advance(3 * LOAD_MS);
      expect(next.value).toBe('value 2');
    });
  });

  test('does not replace a reload after a pause that its lease survives', async () => {
    await seedCache('old');
    await advance(6 * MINUTE);
    await refresh(fixture.locker);
    await fixture.settle();
    fixture.clock.block(7_000);
    const next = watch(refresh(fixture.locker));
    await advance(2 * LOAD_MS);
    expect([next.value, await cache.get('rates'), loads]).toEqual(['old', 'value 1', 1]);
  });

  test('returns the stale value immediately during a reload that is only slow', async () => {
    await seedCache('old');
    await advance(6 * MINUTE);
    await refresh(fixture.locker, never);
    await advance(MINUTE);
    expect([await refresh(fixture.locker), loads]).toEqual(['old', 0]);
  });

  describe('cache contents', () => {
    test('treats `false` from set() as a failed write', async () => {
      await seedCache('old');
      await advance(2 * MINUTE);
      const rejecting = {
        get: (key: string) => cache.get(key),
        set: (key: string, value: unknown, ttlMs: number) => key !== 'rates' && cache.set(key, value, ttlMs),
      };
      for (const value of ['new', 'newer'])
        expect(await fixture.locker.refresh(rejecting, 'rates', { fresh: '1m' }, () => value)).toBe(value);
      expect(String(backgroundErrors[0])).toContain('set() returned false');
    });

    test('uses the `fresh` option of the current caller, not of the caller that loaded the value', async () => {
      await seedCache('old');
      await advance(2 * MINUTE);
      expect(await refresh(fixture.locker, load, { fresh: '1m', stale: '1h' })).toBe('old');
      await advance(2 * LOAD_MS);
      expect(await cache.get('rates')).toBe('value 1');

      await advance(10 * MINUTE);
      expect(await refresh(fixture.locker, load, { fresh: '1h' })).toBe('value 1');
      await advance(2 * LOAD_MS);
      expect(loads).toBe(1);
    });

    test('loads a deleted value again', async () => {
      await seedCache('old');
      cache.delete('rates');
      expect(await refresh(fixture.locker, () => 'new')).toBe('new');
    });

    test('treats a value without metadata as stale', async () => {
      await cache.set('rates', 'theirs');
      expect(await refresh(fixture.locker)).toBe('theirs');
      await advance(2 * LOAD_MS);
      expect(await cache.get('rates')).toBe('value 1');

      cache.delete('rates#date');
      expect(await refresh(fixture.locker, () => 'new', { fresh: '5m' })).toBe('new');
    });

    test('ignores invalid metadata', async () => {
      for (const text of ['{', 'null', '7', '{"at":"soon"}', 5, {}]) {
        await cache.set('rates', 'theirs');
        await cache.set('rates#date', text);
        expect(await refresh(fixture.locker, () => 'new', { fresh: '5m' })).toBe('new');
      }
    });

    test.each([undefined, null])(
      'caches `null` but not `undefined`, in a cache that returns %s for a miss',
      async (missValue) => {
        cache = new FakeCache(fixture.clock, missValue);
        await seedCache(null);
        expect(await refresh(fixture.locker)).toBeNull();
        cache.delete('rates', 'rates#date');
        await seedCache(undefined);
        await seedCache(undefined);
        await seedCache('new');
        expect(cache.written).toEqual(['rates', 'rates']);
      },
    );
  });

  describe('shutdown', () => {
    const seedStaleValue = async (): Promise<void> => {
      await seedCache('old');
      await advance(6 * MINUTE);
    };

    test.each(['with the lock', 'without the lock'])('waits for a background load %s', async (variant) => {
      await seedStaleValue();
      if (variant === 'without the lock') fixture.backend.always.acquire = fails(new Error('unavailable'));
      await refresh(fixture.locker);
      await fixture.settle();
      const closed = watch(fixture.locker.close());
      await advance(LOAD_MS - 1);
      expect(closed.state).toBe('pending');
      await advance(1);
      expect([closed.state, await cache.get('rates')]).toEqual(['done', 'value 1']);
      expect(await refresh(fixture.locker, never)).toBe('value 1');
    });

    test.each(['with the lock', 'without the lock'])(
      'waits at most `drain` for a background load %s',
      async (variant) => {
        await seedStaleValue();
        if (variant === 'without the lock') fixture.backend.always.acquire = fails(new Error('unavailable'));
        await refresh(fixture.locker, never);
        await fixture.settle();
        const closed = watch(fixture.locker.close({ drain: '3s' }));
        await advance(3_000);
        expect(closed.state).toBe('done');
      },
    );

    test('rejects callers that are waiting for another process', async () => {
      await seedStaleValue();
      void refresh(lockers[1]!, never);
      await fixture.settle();
      expect(await refresh(fixture.locker)).toBe('old');
      const cold = fixture.locker.refresh(cache, 'other', TIMES, load);
      void lockers[1]!.refresh(cache, 'third', TIMES, never);
      await fixture.settle();
      const waiting = watch(fixture.locker.refresh(cache, 'third', TIMES, load));
      await fixture.settle();
      const closed = watch(fixture.locker.close());
      await advance(LOAD_MS);
      expect([waiting.error, await cold, closed.state]).toEqual([
        expect.objectContaining({ code: 'LOCK_SHUTDOWN' }),
        'value 1',
        'done',
      ]);
      expect([loads, backgroundErrors]).toEqual([1, []]);
    });
  });

  test('an aborted caller does not cancel the load for other callers', async () => {
    const caller = new AbortController();
    const call = watch(refresh(fixture.locker, load, { ...TIMES, signal: caller.signal }));
    await fixture.settle();
    const other = watch(refresh(fixture.locker));
    caller.abort('left');
    await advance(LOAD_MS);
    expect(call.error).toMatchObject({ code: 'LOCK_ABORTED', cause: 'left' });
    expect([other.value, loads]).toEqual(['value 1', 1]);
    const late = fixture.locker.refresh(cache, 'other', { ...TIMES, signal: caller.signal }, load);
    expect([await failure(late), loads]).toMatchObject([{ code: 'LOCK_ABORTED' }, 1]);
  });

  test('an aborted caller does not cancel the wait of other callers for another process', async () => {
    const theirs = refresh(lockers[1]!, load, { fresh: 1 });
    await fixture.settle();
    const caller = new AbortController();
    const call = watch(refresh(fixture.locker, load, { ...TIMES, signal: caller.signal }));
    const other = watch(refresh(fixture.locker));
    await fixture.settle();
    caller.abort();
    await advance(LOAD_MS);
    expect([call.error, other.value, await theirs]).toMatchObject([{ code: 'LOCK_ABORTED' }, 'value 1', 'value 1']);
  });

  test('rejects a recursive call and invalid arguments', async () => {
    const { locker } = fixture;
    const recurse = (): Promise<unknown> => refresh(locker, recurse);
    expect(await failure(recurse())).toBeInstanceOf(LockUsageError);
    const missValue = locker.refresh(cache, 'rates', TIMES, undefined as never);
    expect(await failure(missValue)).toMatchObject({ code: 'LOCK_USAGE' });
    for (const [options, option] of [
      [{}, 'fresh'],
      [{ fresh: 0 }, 'fresh'],
      [{ fresh: '5m', stale: '-1s' }, 'stale'],
      [{ fresh: '5m', minHold: '1s' }, 'minHold'],
      [undefined, 'options'],
    ] as const) {
      const refused = locker.refresh(cache, 'rates', options as never, load);
      expect(await failure(refused)).toMatchObject({ code: 'LOCK_OPTIONS', option });
    }
    const noCache = locker.refresh({ get: () => 1 } as never, 'rates', TIMES, load);
    expect(await failure(noCache)).toMatchObject({ code: 'LOCK_OPTIONS', option: 'cache' });
    expect(await failure(locker.refresh(cache, '', TIMES, load))).toMatchObject({ code: 'LOCK_KEY' });
    expect(loads).toBe(0);
  });
});
