import { lockChannels, LeaseSet, LockKeyError, LockUsageError } from '../../../lib/core/index.js';
import { delayReply, blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure, LEASE, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

describe('locking several keys', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));
  const getRequestedKeys = (operation: string): string[] =>
    fixture.backend.calls.filter((call) => call.operation === operation).map((call) => call.key);

  test('acquires each key once in byte order, and releases in reverse order', async () => {
    const set = await fixture.locker.acquire(['z', 'ä', 'a', 'Z', 'z', '\u{1F600}', '\uFF5E']);
    const order = ['Z', 'a', 'z', 'ä', '\uFF5E', '\u{1F600}'];
    expect(getRequestedKeys('acquire')).toEqual(order);
    expect(set.leases.map((lease) => lease.key)).toEqual(order);
    expect(set.of('ä').token).toBeGreaterThan(0n);
    expect(() => set.of('b')).toThrow(expect.objectContaining({ code: 'LOCK_USAGE', key: 'b' }));
    expect(() => set.of('b')).toThrow('no lease on this key');
    expect('token' in set).toBe(false);
    expect(await set.release()).toEqual({ released: true });
    expect(getRequestedKeys('release')).toEqual(order.toReversed());
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('returns a LeaseSet for a list of one key, and rejects an empty list', async () => {
    await using set = await fixture.locker.acquire(['a']);
    expect(set).toBeInstanceOf(LeaseSet);
    expect(await failure(fixture.locker.acquire([]))).toBeInstanceOf(LockUsageError);
    expect(await failure(fixture.locker.using([], () => undefined))).toBeInstanceOf(LockUsageError);
  });

  test('validates every key before acquiring any', async () => {
    for (const bad of ['', 'a\0', '\uD800', 42, undefined, null, {}, ['b'], 'x'.repeat(513)]) {
      expect(await failure(fixture.locker.acquire(['a', bad as string]))).toBeInstanceOf(LockKeyError);
    }
    for (const bad of [42, undefined, null, {}, Symbol('k'), new Set(['a'])]) {
      expect(await failure(fixture.locker.acquire(bad as string))).toBeInstanceOf(LockKeyError);
      expect(await failure(fixture.locker.using(bad as string, () => 1))).toBeInstanceOf(LockKeyError);
    }
    expect(fixture.backend.calls).toEqual([]);
    await fixture.locker.close();
  });

  test('needs only two round trips for any number of free keys: one to acquire and one to release', async () => {
    const keys = Array.from({ length: 500 }, (_, i) => `sku:${String(i)}`);
    fixture.backend.always.acquire = fixture.backend.always.release = delayReply(1);
    const call = watch(fixture.locker.using(keys, () => undefined));
    await fixture.clock.advance(1);
    expect(call.state).toBe('pending');
    await fixture.clock.advance(1);
    expect(call.state).toBe('done');
  });

  test('falls back to acquiring in order when one key is busy, and publishes no refused event', async () => {
    const theirs = await fixture.createLocker().acquire('b');
    const refusals: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.refused, (event) => refusals.push(event));
    const waiting = watch(fixture.locker.acquire(['a', 'b', 'c'], { minHold: '1h' }));
    await fixture.settle();
    expect(getRequestedKeys('acquire')).toEqual(['a', 'b', 'c', 'a', 'b']);
    expect(await fixture.probeToken('c')).toBeDefined();
    await theirs.release();
    await fixture.settle();
    expect(waiting.state).toBe('done');
    unsubscribe();
    expect(refusals).toEqual([]);
  });

  test('applies one `wait` to all keys', async () => {
    const [a, b] = [await fixture.createLocker().acquire('a'), await fixture.createLocker().acquire('b')];
    const waiting = watch(fixture.locker.acquire(['a', 'b'], { wait: '1s' }));
    await fixture.clock.advance(800);
    await a.release();
    await fixture.clock.advance(199);
    expect(waiting.state).toBe('pending');
    await fixture.clock.advance(60);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT', key: 'b' });
    expect(await fixture.probeToken('a')).toBeDefined();
    b.assertHeld();
  });

  test('releases the earlier keys when a key is busy and the caller does not wait', async () => {
    await fixture.createLocker().acquire('b');
    expect(await fixture.locker.tryAcquire(['a', 'b', 'c'])).toBeUndefined();
    expect(getRequestedKeys('acquire')).toEqual(['a', 'b']);
    expect(await fixture.probeToken('a')).toBeDefined();
    expect(fixture.locker.counts()).toEqual({ held: 0, waiting: 0 });
    const skipped = await fixture.locker.using(['a', 'b'], { wait: 0, onBusy: 'skip' }, () => 'never');
    expect(skipped).toBeUndefined();
  });

  test('releases the earlier keys and rejects with the backend error when one acquire fails', async () => {
    const boom = fails(new Error('boom'));
    fixture.backend.always.acquire = (apply, clock, call) => (call.key === 'c' ? boom(apply, clock, call) : apply());
    expect(await failure(fixture.locker.acquire(['a', 'b', 'c']))).toMatchObject({ code: 'LOCK_BACKEND', key: 'c' });
    expect(getRequestedKeys('release')).toEqual(['b', 'a', 'b', 'a']);
    delete fixture.backend.always.acquire;
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('waits no longer than `wait` for an unresponsive backend', async () => {
    fixture.backend.always.acquire = blackhole;
    const waiting = watch(fixture.locker.acquire(['a', 'b'], { wait: '600ms' }));
    for (let i = 0; i < 800; i++) await fixture.clock.advance(1);
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND' });
  });

  test('refuses more keys than the quota allows before it acquires any', async () => {
    const keys = Array.from({ length: 10_001 }, (_, index) => `item:${String(index)}`);
    const call = watch(fixture.locker.using(keys, () => 'ran'));
    expect(await fixture.locker.using('other', () => 'ran')).toBe('ran');
    await fixture.settle();
    expect(call.error).toMatchObject({ code: 'LOCK_QUOTA' });
    expect(fixture.backend.count('acquire')).toBe(1);
  });

  test('counts a repeated key once towards the quota', async () => {
    const { locker } = new Fixture({ quota: { held: 2 } });
    expect(await locker.using(['a', 'b', 'a'], ({ leases }) => leases.length)).toBe(2);
  });

  test('acquires the keys one at a time when the waiter quota is too low for all of them', async () => {
    const locker = fixture.createLocker({ quota: { waiting: 2 } });
    const refusals: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.refused, (event) => refusals.push(event));
    await using set = await locker.acquire(['a', 'b', 'c']);
    expect(set.leases).toHaveLength(3);
    unsubscribe();
    expect(refusals).toEqual([]);
  });

  test('tries to release every key before reporting a failed release', async () => {
    const set = await fixture.locker.acquire(['a', 'b', 'c']);
    fixture.backend.next.release = [undefined, fails(new Error('down'))];
    expect(await failure(set.release())).toMatchObject({ code: 'LOCK_BACKEND', key: 'b' });
    expect(await fixture.probeToken('a')).toBeDefined();
    expect(await fixture.probeToken('c')).toBeDefined();
  });

  test('aborts the signal of the set when one lease is lost', async () => {
    const set = await fixture.locker.acquire(['a', 'b']);
    fixture.backend.always.renew = (apply, clock, call) => (call.key === 'b' ? blackhole(apply, clock, call) : apply());
    const { signal } = set;
    await fixture.clock.advance(LEASE.safe);
    expect(signal.aborted).toBe(true);
    expect(signal.reason).toMatchObject({ code: 'LOCK_LOST', key: 'b' });
    expect(() => {
      set.assertHeld();
    }).toThrow(expect.objectContaining({ code: 'LOCK_LOST' }));
    set.of('a').assertHeld();
    expect(await set.release()).toEqual({ released: false, reason: 'expired' });
    expect(await fixture.probeToken('a')).toBeDefined();
  });

  test('rejects and releases the other keys when a lease is lost while waiting for a later key', async () => {
    const theirs = await fixture.createLocker().acquire('b');
    fixture.backend.always.renew = blackhole;
    const waiting = watch(fixture.locker.acquire(['a', 'b'], { wait: '1h' }));
    await fixture.clock.advance(LEASE.ms);
    await theirs.release();
    await fixture.settle();
    expect(waiting.error).toMatchObject({ code: 'LOCK_LOST', key: 'a' });
    expect(await fixture.probeToken('b')).toBeDefined();
  });

  test('using() rejects after the callback if any lease was lost', async () => {
    const error = await failure(fixture.locker.using(['a', 'b'], () => (fixture.clock.block(LEASE.ms), 7n)));
    expect(error).toMatchObject({ code: 'LOCK_LOST', completed: true, result: 7n });
  });

  test('using() prefers a loss with a known reason to one that only the release detects', async () => {
    const error = await failure(
      fixture.locker.using(['a', 'b', 'c'], async (set) => {
        fixture.backend.always.renew = (apply, clock, call) =>
          call.key === 'b' ? blackhole(apply, clock, call) : apply();
        await fixture.clock.advance(LEASE.safe);
        expect(set.of('b').state).toBe('lost');
        fixture.backend.next.release = [() => Promise.resolve(false as never)];
      }),
    );
    expect(error).toMatchObject({ code: 'LOCK_LOST', key: 'b', reason: 'expired', completed: true });
  });

  test('two transfers in opposite directions do not deadlock', async () => {
    const other = fixture.createLocker();
    const transfer = (locker: typeof other, from: string, to: string) =>
      locker.using([from, to], { wait: '1h' }, () => fixture.settle());
    const all = watch(
      Promise.all(
        Array.from({ length: 20 }, (_, i) =>
          i % 2 === 0 ? transfer(fixture.locker, 'a', 'b') : transfer(other, 'b', 'a'),
        ),
      ),
    );
    for (let i = 0; i < 1_000 && all.state === 'pending'; i++) await fixture.clock.advance(5);
    expect(all.state).toBe('done');
  });

  test('joins the keys that the caller already holds, and acquires the others', async () => {
    const { locker } = fixture;
    await locker.using('b', async (b) => {
      await locker.using(['a', 'b', 'c'], (set) => {
        expect(set.of('b').token).toBe(b.token);
      });
      b.assertHeld();
    });
    expect(getRequestedKeys('acquire')).toEqual(['b', 'a', 'c']);
    expect(getRequestedKeys('release')).toEqual(['c', 'a', 'b']);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });
});
