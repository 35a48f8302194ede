/* These tests use an imitation store and virtual time, so that they control each message and both clocks. */
import { jest } from '@jest/globals';
import { SENDS_BATCHES } from '../../../../lib/backends/compare-and-swap/batch.hints.js';
import {
  type CompareAndSwapAdapter,
  compareAndSwapBackend,
  type CompareAndSwapOptions,
  type SwapRequest,
} from '../../../../lib/backends/compare-and-swap/index.js';
import { isBusy, type LockBackend } from '../../../../lib/core/contract/backend.js';
import { LockBackendError, LockOptionsError } from '../../../../lib/core/contract/errors.js';
import type { MarkStore } from '../../../../lib/core/contract/marks.js';
import { Locker } from '../../../../lib/core/locker.js';
import { ImitationStore } from '../../../support/imitation-store.js';
import {
  acquire,
  advance,
  DAY_MS,
  delay,
  expectGrant,
  KEY,
  LEASE_MS,
  LOCK_ID,
  settle,
  useVirtualTime,
} from './fixtures.js';

useVirtualTime();

let store: ImitationStore;
beforeEach(() => {
  store = new ImitationStore();
});

const NEVER = new Promise<never>(() => undefined);

function open(overrides: Partial<CompareAndSwapAdapter> = {}, options?: CompareAndSwapOptions): LockBackend {
  return compareAndSwapBackend({ ...store.createAdapter(), ...overrides }, options);
}

/** Opens a backend whose next swap a test can replace. */
function openWithFault(): [LockBackend, jest.Mock<CompareAndSwapAdapter['swap']>] {
  const adapter = store.createAdapter();
  const swap = jest.fn((request: SwapRequest) => adapter.swap(request));
  return [open({ swap }), swap];
}

/** Makes a backend read the server's clock, as its first operation does. */
async function warmUp(backend: LockBackend): Promise<LockBackend> {
  await backend.inspect?.('other');
  store.calls.length = 0;
  return backend;
}

const marksOf = (backend: LockBackend): MarkStore => backend.marks as MarkStore;
const inspect = async (): Promise<unknown> => open().inspect?.(KEY);
const countWaiters = (): number =>
  (JSON.parse(store.records.get(LOCK_ID)?.text ?? '') as { waiters: unknown[] }).waiters.length;

describe('round trips', () => {
  it('acquires and releases a new key, and then the same key again, with two swaps each', async () => {
    const backend = await warmUp(open());
    for (let i = 0; i < 2; i++) await (await expectGrant(backend, { mayWait: true })).release({ used: 1 });
    expect(store.calls).toEqual(['swap', 'swap', 'swap', 'swap']);
  });

  it.each([
    ['without a read if the adapter sends batches', true, ['swap']],
    ['after a read on any other adapter', false, ['read', 'swap']],
  ])('renews and releases a key that the cache has dropped %s', async (_, sendsBatches, calls) => {
    const adapter = { ...store.createAdapter(), [SENDS_BATCHES]: sendsBatches };
    const backend = compareAndSwapBackend(adapter);
    const hold = await expectGrant(backend);

    for (const [round, operate] of [() => hold.renew!(LEASE_MS), () => hold.release({ used: 1 })].entries()) {
      for (let i = 0; i < 3_000; i++) await expectGrant(backend, { key: `${round}:${i}`.padEnd(500, '.') });
      store.calls.length = 0;
      expect(await operate()).toBeTruthy();
      expect(store.calls).toEqual(calls);
    }
  });

  it('needs no read for a key that another process used, if a conflict returns the record', async () => {
    await (await expectGrant(open())).release({ used: 1 });
    await expectGrant(await warmUp(compareAndSwapBackend(store.createAdapter({ hasFullReplies: true }))));
    expect(store.calls).toEqual(['swap', 'swap']);
  });

  it('serves 50 local callers with one grant', async () => {
    const locker = new Locker(await warmUp(open()));
    const run = (): Promise<bigint> => locker.using(KEY, ({ token }) => token);
    const tokens = await settle(Promise.all(Array.from({ length: 50 }, run)));
    expect(new Set(tokens).size).toBe(50);
    expect(store.calls).toEqual(['swap', 'swap']);
    await settle(locker.close());
  });

  it('sends a release and the next request for the key in one swap', async () => {
    const backend = open();
    const hold = await expectGrant(backend);
    store.calls.length = 0;
    await Promise.all([hold.release({ used: 1 }), expectGrant(backend)]);
    expect(store.calls).toEqual(['swap']);
  });
});

describe('clocks', () => {
  it.each([-50_000, 50_000])(
    "keeps a lease until its deadline if the holder's estimate of the server clock is off by %i ms",
    async (errorMs) => {
      const holder = await warmUp(open());
      store.clockOffsetMs -= errorMs;
      const { deadline } = await expectGrant(holder, { mode: 'shared' });
      // A second write by the same process must not store the first lease with an estimated expiry.
      await (await expectGrant(holder, { mode: 'shared' })).release({ used: 1 });
      await advance(deadline - performance.now());
      expect(await acquire(open())).toMatchObject({ busy: true });
      await advance(LEASE_MS / 100);
      await expectGrant(open());
    },
  );

  it('does not take a key whose lease has expired only by its estimate of the server clock', async () => {
    const contender = await warmUp(compareAndSwapBackend(store.createAdapter({ hasFullReplies: true })));
    store.clockOffsetMs -= 2 * LEASE_MS;
    await expectGrant(open());
    expect(await acquire(contender)).toMatchObject({ busy: true });
  });

  it('issues higher tokens after the server clock steps back, even when the record is then cleaned up', async () => {
    const first = await expectGrant(open());
    await first.release({ used: 1 });
    store.clockOffsetMs -= 3 * DAY_MS;
    const second = await expectGrant(open());
    await second.release({ used: 1 });
    expect(second.first).toBeGreaterThan(first.first);
    for (let day = 0; day < 10 && store.records.size > 0; day++) {
      await advance(DAY_MS);
      store.removeExpired();
    }
    expect(store.records.size).toBe(0);
    store.clockOffsetMs -= DAY_MS - 1_000;
    expect((await expectGrant(open())).first).toBeGreaterThan(second.first);
  });

  it('reads the server clock again after the machine was suspended', async () => {
    const suspended = await warmUp(open());
    jest.setSystemTime(Date.now() + DAY_MS);
    const other = await expectGrant(open());
    jest.setSystemTime(Date.now() + 2 * DAY_MS);
    store.removeExpired();
    expect((await expectGrant(suspended)).first).toBeGreaterThan(other.first);
  });

  it('issues no token ahead of the clock after a slow read, and keeps the record for `idleTtl` past it', async () => {
    const backend = open({ read: (id) => delay(500).then(() => store.read(id)) });
    await settle(warmUp(backend));
    const hold = await expectGrant(backend);
    await hold.release({ used: 1 });
    expect(Number(hold.first)).toBeLessThanOrEqual(store.now * 1000);
    expect(store.records.get(LOCK_ID)?.removeAt).toBeGreaterThanOrEqual(Number(hold.first) / 1000 + DAY_MS);
  });

  it('asks the store to keep a record for the lease plus `idleTtl`, or for ever', async () => {
    await expectGrant(open({}, { idleTtl: '1h' }), { key: 'a' });
    await expectGrant(open({}, { idleTtl: Infinity }), { key: 'b' });
    expect(store.swaps.map(({ ttlMs }) => ttlMs)).toEqual([3_600_000 + LEASE_MS, undefined]);
  });
});

describe('lost, late and duplicated messages', () => {
  it('ignores a copy of any earlier swap, although the key is free again', async () => {
    const backend = open();
    for (let i = 0; i < 2; i++) await (await expectGrant(backend)).release({ used: 0 });
    expect([...store.swaps].map((swap) => store.swap(swap).outcome)).toEqual(Array(4).fill('conflict'));
  });

  it('reports a release as successful if its reply is lost and another process already holds the key', async () => {
    const [backend, swap] = openWithFault();
    const hold = await expectGrant(backend);
    swap.mockImplementationOnce(async (request) => {
      store.swap(request);
      await expectGrant(open());
      return { outcome: 'unknown' };
    });
    expect(await hold.release({ used: 1 })).toBe(true);
    expect(await inspect()).toHaveLength(1);
  });

  it('reports a lost hold if the record was deleted and another process holds the key', async () => {
    const hold = await expectGrant(open());
    store.records.clear();
    await expectGrant(open());
    expect(await hold.release({ used: 1 })).toBe(false);
    expect(await inspect()).toHaveLength(1);
  });

  it('reports a lost hold if the record was deleted, although the reply to the release was lost too', async () => {
    const [backend, swap] = openWithFault();
    const hold = await expectGrant(backend);
    store.records.clear();
    swap.mockResolvedValueOnce({ outcome: 'unknown' });
    expect(await hold.release({ used: 1 })).toBe(false);
  });

  it('reports a lost hold if it had expired before a write with an unknown outcome in the same batch', async () => {
    const [backend, swap] = openWithFault();
    const hold = await expectGrant(backend);
    await advance(LEASE_MS);
    for (let i = 0; i < 16; i++) await (await expectGrant(open())).release({ used: 1 });
    swap.mockResolvedValueOnce({ outcome: 'unknown' });
    const [wasHeld] = await Promise.all([hold.release({ used: 1 }), expectGrant(backend)]);
    expect(wasHeld).toBe(false);
  });

  it('does not apply a swap that arrives after its owner was abandoned', async () => {
    const [backend, swap] = openWithFault();
    swap.mockRejectedValueOnce(new Error('timeout'));
    await expect(acquire(backend, { owner: 'late' })).rejects.toThrow('timeout');
    await backend.abandon(KEY, 'late');
    expect(store.swap(swap.mock.calls[0]?.[0] as SwapRequest).outcome).toBe('conflict');
    expect(await inspect()).toEqual([]);
  });

  it('does not apply such a swap if the abandonment first conflicts with the version that the swap expects', async () => {
    const [backend, swap] = openWithFault();
    await (await expectGrant(backend)).release({ used: 1 });
    swap.mockClear().mockRejectedValueOnce(new Error('timeout'));
    await expect(acquire(backend, { owner: 'late' })).rejects.toThrow('timeout');
    await backend.abandon(KEY, 'late');
    expect(store.swap(swap.mock.calls[0]?.[0] as SwapRequest).outcome).toBe('conflict');
  });

  it('refuses a grant whose swap arrived after the key was used and cleaned up', async () => {
    const [backend, swap] = openWithFault();
    swap.mockImplementationOnce(async (request) => {
      await advance(1_000);
      await expectGrant(open());
      // The machine is suspended, so the request does not time out.
      jest.setSystemTime(Date.now() + 2 * DAY_MS);
      store.removeExpired();
      return store.swap(request);
    });
    await expect(acquire(backend)).rejects.toThrow('A write took more than 60000 ms');
  });

  it('fails with a transient error if the outcome stays unknown', async () => {
    const cause = new Error('write timeout');
    const backend = open({ swap: () => Promise.resolve({ outcome: 'unknown', cause }) });
    await expect(settle(acquire(backend))).rejects.toMatchObject({ outcome: 'unknown', transient: true, cause });
  });

  it('reports an unknown outcome if the read after an unknown swap fails', async () => {
    const error = new LockBackendError('unavailable', { outcome: 'not-applied', transient: true });
    const read = jest.fn((id: string) => Promise.resolve(store.read(id)));
    const backend = await warmUp(open({ read, swap: () => Promise.resolve({ outcome: 'unknown' }) }));
    read.mockRejectedValue(error);
    await expect(acquire(backend)).rejects.toMatchObject({ outcome: 'unknown', transient: true, cause: error });
  });

  it('renews a hold while an earlier request for the key hangs', async () => {
    const [backend, swap] = openWithFault();
    const hold = await expectGrant(backend);
    swap.mockReturnValueOnce(NEVER);
    void hold.renew?.(LEASE_MS);
    await advance(0);
    expect(await settle(Promise.resolve(hold.renew?.(LEASE_MS)), 500)).toBeGreaterThan(hold.deadline);
  });

  it('repeats the attempt of a waiter whose reply is late, and does not take the key again afterwards', async () => {
    const [backend, swap] = openWithFault();
    swap.mockImplementationOnce((request) => delay(5_000).then(() => store.swap(request)));
    const hold = await settle(expectGrant(backend, { mayWait: true }), 1_500);
    await hold.release({ used: 1 });
    await advance(5_000);
    expect(await inspect()).toEqual([]);
  });
});

describe('waiting', () => {
  it('backs off to `maxPollInterval`', async () => {
    const hold = await expectGrant(open(), { leaseMs: 60_000 });
    const first = expectGrant(open({}, { maxPollInterval: 200 }), { mayWait: true });
    await advance(2_000);
    store.calls.length = 0;
    await advance(10_000);
    expect(store.calls.filter((call) => call === 'read').length).toBeLessThan(85);
    await hold.release({ used: 1 });
    expect(await acquire(open())).toMatchObject({ busy: true });
    await settle(first, 260);
  });

  it('does not lose its place to a later waiter during a long wait', async () => {
    const hold = await expectGrant(open(), { leaseMs: 60_000 });
    void acquire(open(), { mayWait: true });
    await advance(1_500);
    void acquire(open(), { mayWait: true, mode: 'shared' });
    await advance(2_000);
    await hold.release({ used: 1 });
    await advance(200);
    expect(await inspect()).toMatchObject([{ mode: 'exclusive' }]);
  });

  it('skips a crashed waiter after 3 s', async () => {
    const hold = await expectGrant(open());
    const read = jest.fn((id: string) => Promise.resolve(store.read(id)));
    void Promise.allSettled([acquire(open({ read }), { mayWait: true, onQueued: () => read.mockReturnValue(NEVER) })]);
    await advance(0);
    await hold.release({ used: 1 });
    expect(await acquire(open())).toMatchObject({ busy: true });
    await settle(expectGrant(open(), { mayWait: true }), 3_200);
  });

  it('keeps a free permit for the first waiter', async () => {
    const permit = { mode: 'shared', permits: 2 } as const;
    const [hold] = [await expectGrant(open(), permit), await expectGrant(open(), permit)];
    const waiter = expectGrant(open(), { ...permit, mayWait: true });
    await advance(0);
    await hold.release({ used: 1 });
    expect(await acquire(open(), permit)).toMatchObject({ busy: true });
    await settle(waiter);
  });

  it('wakes immediately through a watch, polls rarely, and ends the watch with the wait', async () => {
    const hold = await expectGrant(open());
    const waiter = expectGrant(compareAndSwapBackend(store.createAdapter({ canWatch: true })), { mayWait: true });
    await advance(500);
    store.calls.length = 0;
    await advance(5_000);
    expect(store.calls.filter((call) => call === 'read').length).toBeLessThan(25);
    await hold.release({ used: 1 });
    await settle(waiter, 5);
    expect(store.watchers.size).toBe(0);
  });

  it('polls again and warns once if the watch fails', async () => {
    const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
    const backend = open({
      watch: async (_, onChange) => {
        onChange();
        await delay(100);
        throw new Error('secret');
      },
    });
    for (let i = 0; i < 5; i++) {
      const hold = await expectGrant(open());
      const waiter = expectGrant(backend, { mayWait: true });
      await advance(1_000);
      await hold.release({ used: 1 });
      await (await settle(waiter, 130)).release({ used: 1 });
    }
    expect(emitWarning).toHaveBeenCalledTimes(1);
    expect(JSON.stringify(emitWarning.mock.calls, ['message', 'detail'])).not.toContain('secret');
  });

  it('keeps the record within the limit of the adapter, and serves the requests that did not fit', async () => {
    const backend = open({ maxTextLength: 2_000 });
    let maxHolders = 0;
    let holders = 0;
    const work = async (): Promise<void> => {
      const hold = await expectGrant(backend, { mode: 'shared', mayWait: true });
      maxHolders = Math.max(maxHolders, ++holders);
      await delay(20);
      holders--;
      await hold.release({ used: 1 });
    };
    await settle(Promise.all(Array.from({ length: 80 }, work)));
    expect(maxHolders).toBe(11);
    expect(Math.max(...store.swaps.map(({ text }) => text.length))).toBeLessThanOrEqual(2_000);
  });
});

describe('a request that may not wait, and loses every race with other readers,', () => {
  const shared = { mode: 'shared' } as const;
  const loseRace: CompareAndSwapAdapter['swap'] = async (request) => {
    await (await expectGrant(open(), shared)).release({ used: 1 });
    return store.swap(request);
  };

  it('finds the key busy', async () => {
    expect(await settle(acquire(open({ swap: loseRace }), shared), 2_100)).toMatchObject({ busy: true });
  });

  it('keeps trying if its first swap was applied, so that no hold is left behind', async () => {
    const [backend, swap] = openWithFault();
    swap.mockImplementationOnce(async (request) => {
      store.swap(request);
      await loseRace(request);
      return { outcome: 'unknown' };
    });
    for (let i = 0; i < 60; i++) swap.mockImplementationOnce(loseRace);
    await (await settle(expectGrant(backend, shared))).release({ used: 1 });
    expect(await inspect()).toEqual([]);
  });
});

describe('inspect', () => {
  it('lists the live holds without their owners, and writes nothing', async () => {
    const short = await expectGrant(open(), { mode: 'shared', leaseMs: 1_000 });
    const long = await expectGrant(open(), { mode: 'shared', owner: 'secret-owner' });
    store.calls.length = 0;
    expect(await inspect()).toEqual([
      { mode: 'shared', token: short.first, remainingMs: 1_000 },
      { mode: 'shared', token: long.first, remainingMs: LEASE_MS },
    ]);
    await advance(1_000);
    expect(await inspect()).toEqual([{ mode: 'shared', token: long.first, remainingMs: LEASE_MS - 1_000 }]);
    expect(store.calls).toEqual(['read', 'read']);
    expect(store.records.get(LOCK_ID)?.text).not.toContain('secret-owner');
  });
});

describe('marks', () => {
  it('stores 16,000 characters, or as many as the adapter allows, and refuses more', async () => {
    for (const [maxTextLength, maxLength] of [[undefined, 16_000] as const, [2_000, 1_980] as const]) {
      const marks = marksOf(open({ maxTextLength }));
      const key = String(maxLength);
      expect(marks.maxLength).toBe(maxLength);
      await expect(marks.replace(key, undefined, 'x'.repeat(maxLength + 1))).rejects.toThrow(LockOptionsError);
      expect(await marks.replace(key, undefined, 'x'.repeat(maxLength), 1e15 - 1)).toBe(true);
      expect((await marks.read(key)).text).toHaveLength(maxLength);
    }
    expect(store.records.get('mark:1980')?.text.length).toBeLessThanOrEqual(2_000);
  });

  it('does not report `false` while a swap with an unknown outcome can still be applied', async () => {
    const [backend, swap] = openWithFault();
    const marks = marksOf(backend);
    await marks.replace(KEY, undefined, 'a', 1_000);
    swap.mockImplementationOnce(() => delay(1_500).then(() => ({ outcome: 'unknown' })));
    await expect(settle(marks.replace(KEY, 'a', 'b'))).rejects.toMatchObject({ outcome: 'unknown', transient: true });
    expect(store.swap(swap.mock.calls[1]?.[0] as SwapRequest).outcome).toBe('applied');
  });

  it('does not replace a mark that has expired only by its estimate of the server clock', async () => {
    const marks = marksOf(await warmUp(compareAndSwapBackend(store.createAdapter({ hasFullReplies: true }))));
    store.clockOffsetMs -= 2_000;
    await marksOf(open()).replace(KEY, undefined, 'a', 1_000);
    expect(await marks.replace(KEY, undefined, 'b')).toBe(false);
  });
});

describe('unreadable records', () => {
  it.each([
    ['lock', '{"v":2}', /format version 2.*Upgrade/],
    ['lock', '{"v":1,"tok', /corrupt/],
    ['mark', '2:a', /format version 2.*Upgrade/],
    ['mark', '1:soon:a', /corrupt/],
  ])('refuses the %s record %s without overwriting it, until it is deleted', async (kind, text, message) => {
    const backend = await warmUp(open());
    const record = { version: 'v', text, writtenAt: store.now, removeAt: Infinity };
    store.records.set(`${kind}:${KEY}`, record);
    const marks = marksOf(backend);
    const operations =
      kind === 'lock'
        ? [() => acquire(backend), () => backend.abandon(KEY, 'a'), async () => backend.inspect?.(KEY)]
        : [() => marks.replace(KEY, undefined, 'a'), () => marks.read(KEY)];
    for (const operation of operations) {
      await expect(operation()).rejects.toMatchObject({
        code: 'LOCK_BACKEND',
        transient: false,
        message: expect.stringMatching(message) as unknown,
      });
    }
    expect(store.records.get(`${kind}:${KEY}`)).toBe(record);
    store.records.clear();
    for (const operation of operations) await operation();
  });
});

describe('the adapter', () => {
  it.each([
    ['a clock in seconds', { record: undefined, now: 1.8e9 }],
    ['a clock in µs', { record: undefined, now: 1.8e15 }],
    ['a timestamp as a string', { record: { version: 'v', text: 't', writtenAt: '1800000000000' }, now: 1.8e12 }],
    ['null for a missing record', { record: null, now: 1.8e12 }],
  ])('is refused if it returns %s', async (_, reply) => {
    await expect(acquire(open({ read: () => Promise.resolve(reply as never) }))).rejects.toThrow('invalid reply');
  });

  it('is refused if a swap returns no outcome', async () => {
    await expect(acquire(open({ swap: () => Promise.resolve(true as never) }))).rejects.toThrow('`outcome` must be');
  });

  it('is prepared once, and again after a failure and after close', async () => {
    const prepare = jest.fn(() => Promise.resolve()).mockRejectedValueOnce(new Error('no table'));
    const backend = open({ prepare });
    await expect(backend.ping()).rejects.toThrow('no table');
    expect(store.calls).toEqual([]);
    await Promise.all([backend.ping(), acquire(backend), marksOf(backend).read(KEY)]);
    expect(prepare).toHaveBeenCalledTimes(2);
    await backend.close?.();
    await backend.ping();
    expect(prepare).toHaveBeenCalledTimes(3);
  });

  it('is closed after the waiters have left the queue', async () => {
    await expectGrant(open());
    const waitersAtClose: number[] = [];
    const backend = open({ close: () => Promise.resolve(void waitersAtClose.push(countWaiters())) });
    const waiter = acquire(backend, { mayWait: true });
    await advance(50);
    await settle(Promise.resolve(backend.close?.()), 50);
    expect(waitersAtClose).toEqual([0]);
    expect(isBusy(await waiter)).toBe(true);
  });

  it('is not called by an operation that outlasts close', async () => {
    const backend = open({ swap: () => delay(100).then(() => ({ outcome: 'unknown' })) });
    const result = acquire(backend);
    await advance(0);
    await backend.close?.();
    store.calls.length = 0;
    await expect(settle(result)).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
    expect(store.calls).toEqual([]);
  });

  it.each([
    ['an adapter without swap()', { swap: undefined }, {}, /adapter.*read\(\) and swap\(\)/],
    ['a text limit below 2,000', { maxTextLength: 1_000 }, {}, /maxTextLength.*2000/],
    ['an `idleTtl` below 10 minutes', {}, { idleTtl: '1m' }, /idleTtl.*at least 10m/],
    ['a `maxPollInterval` above 500 ms', {}, { maxPollInterval: '1s' }, /maxPollInterval.*between/],
    ['an unknown option', {}, { idleTTL: '1d' }, /idleTTL.*unknown/],
  ])('rejects %s', (_, overrides, options, message) => {
    expect(() => open(overrides as never, options as never)).toThrow(message);
  });
});

it('works with a tracing Proxy that puts each property name of the adapter into a string', async () => {
  const spans: string[] = [];
  const adapter = new Proxy(store.createAdapter(), {
    get(target, property: string): unknown {
      spans.push(`adapter.${property}`);
      return Reflect.get(target, property);
    },
  });

  await expectGrant(compareAndSwapBackend(adapter));
  expect(spans).toContain('adapter.swap');
});
