import { jest } from '@jest/globals';
import { type CallOptions, detached, type Locker, LockUsageError } from '../../../lib/core/index.js';
import { failure, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';

/** Acquires the keys in nested `using()` calls, in the given order. */
async function nest(locker: Locker, keys: readonly string[], options: CallOptions = {}): Promise<void> {
  const [key, ...inner] = keys;
  if (key !== undefined) await locker.using(key, options, () => nest(locker, inner, options));
}

describe('lock order check', () => {
  let fixture: Fixture;
  let locker: Locker;
  beforeEach(() => ({ locker } = fixture = new Fixture()));

  test('rejects the opposite order even without contention, and the message names both call sites but no key', async () => {
    await locker.using('cat', { label: 'pet:<name>' }, () =>
      locker.using('dog', { label: 'dog:<id>' }, () => undefined),
    );
    const error = await failure(locker.using('dog', () => locker.using('cat', () => 'never')));
    expect(error).toBeInstanceOf(LockUsageError);
    const { message, stack } = error as LockUsageError;
    expect(message).toMatch(
      /This call: [^ ]*.*lock-order\.spec\.ts:\d+\)?\. The earlier call: dog:<id> at .*lock-order\.spec\.ts:\d+\)?\.$/,
    );
    expect(message).not.toMatch(/"|cat/);
    expect(stack).toContain('[key "cat", backend memory, while holding "dog"]');
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('compares pairs of concrete keys, not key templates', async () => {
    await nest(locker, ['account:1', 'account:2']);
    await nest(locker, ['account:3', 'account:1']);
    await nest(locker, ['account:2', 'account:3']);
    await nest(locker, ['account:1', 'account:2']);
    expect(await failure(nest(locker, ['account:2', 'account:1']))).toMatchObject({ code: 'LOCK_USAGE' });
    expect(await failure(nest(locker, ['account:1', 'account:3']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('checks against every held lock, not only the innermost', async () => {
    await nest(locker, ['a', 'b', 'c']);
    expect(await failure(nest(locker, ['c', 'a']))).toMatchObject({ key: 'a' });
  });

  test('neither records nor rejects a call that does not wait', async () => {
    await locker.using('a', () => locker.using('b', { wait: 0 }, () => undefined));
    await nest(locker, ['b', 'a']);
    await locker.using('a', () => locker.using('b', { wait: 0 }, () => undefined));
    expect(await locker.using('a', () => locker.tryAcquire('b'))).toBeDefined();
  });

  test('counts a lock acquired with `wait: 0` as held', async () => {
    await locker.using('a', { wait: 0 }, () => locker.using('b', () => undefined));
    expect(await failure(nest(locker, ['b', 'a']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('checks a list of keys in its sorted order, also inside another lock', async () => {
    await locker.using(['b', 'a'], () => undefined);
    await locker.using(['a', 'b', 'c'], () => undefined);
    await nest(locker, ['a', 'c']);
    expect(await failure(nest(locker, ['b', 'a']))).toMatchObject({ key: 'a', code: 'LOCK_USAGE' });
    await nest(locker, ['y', 'x']);
    expect(await failure(locker.acquire(['x', 'y']))).toMatchObject({ key: 'y', code: 'LOCK_USAGE' });
    await locker.using('z', () => locker.using(['p', 'q'], () => undefined));
    expect(await failure(locker.using('q', () => locker.using(['r', 'z'], () => undefined)))).toMatchObject({
      key: 'z',
    });
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('allows opposite orders inside a common outer lock, unless both calls hold it shared', async () => {
    await nest(locker, ['gate', 'a', 'b']);
    await nest(locker, ['gate', 'b', 'a']);
    await locker.using(['gate', 'x', 'y'], () => undefined);
    await nest(locker, ['gate', 'y', 'x']);
    expect(await failure(nest(locker, ['b', 'a']))).toMatchObject({ code: 'LOCK_USAGE' });
    const shared = { mode: 'shared' } as const;
    await locker.using('door', shared, () => nest(locker, ['c', 'd']));
    expect(await failure(locker.using('door', shared, () => nest(locker, ['d', 'c'])))).toMatchObject({ key: 'c' });
    await locker.using('door', () => nest(locker, ['d', 'c']));
  });

  test('checks shared locks too, because a waiting writer can block both readers', async () => {
    await nest(locker, ['a', 'b'], { mode: 'shared' });
    expect(await failure(nest(locker, ['b', 'a'], { mode: 'shared' }))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('ignores reentrant calls, which do not wait for the key', async () => {
    await locker.using(['a', 'b'], async () => {
      await nest(locker, ['a', 'b']);
      await nest(locker, ['b', 'a']);
      await locker.using(['a', 'b'], () => undefined);
    });
    await nest(locker, ['b', 'c', 'b']);
    await expect(nest(locker, ['b', 'c'])).resolves.not.toThrow();
  });

  test('does not count released locks, or locks held outside detached()', async () => {
    await nest(locker, ['a', 'b']);
    await locker.using('b', async (lease) => {
      await detached(() => locker.using('a', () => undefined));
      await lease.release();
      expect(await locker.using('a', () => 'granted')).toBe('granted');
    });
  });

  test('also checks acquire() and once()', async () => {
    await nest(locker, ['a', 'b']);
    const manual = locker.using('b', () => locker.acquire('a'));
    expect(await failure(manual)).toMatchObject({ code: 'LOCK_USAGE' });
    expect(await failure(locker.using('b', () => locker.once('a', () => undefined)))).toMatchObject({ key: 'a' });
  });

  test('treats the same key on another backend as another lock, and checks the order across backends', async () => {
    const [shop, ledger] = [locker, new Fixture().locker];
    await shop.using('a', () => ledger.using('b', () => undefined));
    await nest(shop, ['b', 'a']);
    await nest(ledger, ['b', 'a']);
    const opposite = ledger.using('b', () => shop.using('a', () => undefined));
    expect(await failure(opposite)).toMatchObject({ code: 'LOCK_USAGE', key: 'a' });
  });

  test('limits its history by dropping the oldest calls', async () => {
    await nest(locker, ['a', 'b']);
    for (let i = 0; i < 5_000; i++) await nest(locker, ['c', String(i)]);
    await nest(locker, ['b', 'a']);
    expect(await failure(nest(locker, ['4999', 'c']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('remembers the later calls of a holder after it has dropped the earlier ones', async () => {
    await locker.using('holder', async () => {
      for (let i = 0; i < 2_500; i++) await nest(locker, [String(i)]);
    });
    await nest(locker, ['0', 'holder']);
    expect(await failure(nest(locker, ['2499', 'holder']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('stops counting an outer lock that is released between two nested calls', async () => {
    await locker.using('outer', (outer) =>
      locker.using('middle', async () => {
        await nest(locker, ['before']);
        await outer.release();
        await nest(locker, ['after']);
      }),
    );
    await nest(locker, ['after', 'outer']);
    expect(await failure(nest(locker, ['before', 'outer']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('records as much for a new key at level 50 as at level 3', async () => {
    const countAt = async (level: number, prefix: string): Promise<number> => {
      if (level > 1) return await locker.using(`${prefix}:${String(level)}`, () => countAt(level - 1, prefix));
      const set = jest.spyOn(Map.prototype, 'set');
      await nest(locker, [prefix]);
      const count = set.mock.calls.length;
      set.mockRestore();
      return count;
    };

    expect(await countAt(50, 'deep')).toBe(await countAt(3, 'shallow'));
  });

  describe('is enabled', () => {
    const environment = process.env['NODE_ENV'];
    afterEach(() => {
      process.env['NODE_ENV'] = environment;
    });
    const lockInBothOrders = async (checkOrder?: boolean): Promise<void> => {
      const configuredLocker = new Fixture({ checkOrder }).locker;
      await nest(configuredLocker, ['a', 'b']);
      await nest(configuredLocker, ['b', 'a']);
    };

    test('except in production, unless `checkOrder` overrides the default', async () => {
      expect(await failure(lockInBothOrders())).toMatchObject({ code: 'LOCK_USAGE' });
      await lockInBothOrders(false);
      process.env['NODE_ENV'] = 'production';
      await lockInBothOrders();
      expect(await failure(lockInBothOrders(true))).toMatchObject({ code: 'LOCK_USAGE' });
      const wrong = 'yes' as unknown as boolean;
      expect(() => new Fixture({ checkOrder: wrong })).toThrow('Option `checkOrder` must be true or false.');
    });
  });
});

describe('LockTimeoutError', () => {
  test('says that the caller held other locks, and lists their keys in the stack', async () => {
    const fixture = new Fixture({ checkOrder: false });
    await fixture.createLocker().acquire('c');
    const { locker } = fixture;
    const nested = watch(
      locker.using('a', { namespace: 'shop' }, () => locker.using('b', () => locker.acquire('c', { wait: '1s' }))),
    );
    const together = watch(locker.acquire(['aa', 'bb', 'c'], { wait: '1s' }));
    const single = watch(locker.acquire('c', { wait: '1s' }));
    await fixture.clock.advance(1_100);
    expect(nested.error).toMatchObject({
      code: 'LOCK_TIMEOUT',
      message: expect.stringMatching(/ The caller held 2 other locks while waiting, so this may be a deadlock\.$/),
      stack: expect.stringContaining('[key "c", backend memory, while holding "b" and "shop:a"]'),
    });
    expect(together.error).toMatchObject({ stack: expect.stringContaining('while holding "bb" and "aa"]') });
    expect(single.error).toMatchObject({ message: expect.not.stringContaining('The caller held') });
  });

  test('does not mention released locks, or the awaited lock itself', async () => {
    const fixture = new Fixture();
    const { locker } = fixture;
    await fixture.createLocker().acquire('b');
    const afterRelease = locker.using('a', async (lease) => {
      await lease.release();
      return await failure(locker.acquire('b', { wait: '1s' }));
    });
    const reentrant = locker.using('k', async () => {
      void locker.using('k', { reentrant: true }, () => fixture.clock.advance(3_000));
      return await failure(locker.using(['k'], { wait: '1s' }, () => 'never'));
    });
    await fixture.clock.advance(1_100);
    for (const error of await Promise.all([afterRelease, reentrant]))
      expect(error).toMatchObject({ code: 'LOCK_TIMEOUT', message: expect.not.stringContaining('The caller held') });
  });

  test('lists at most five held keys', async () => {
    const fixture = new Fixture();
    await fixture.createLocker().acquire('z');
    const keys = Array.from({ length: 8 }, (_, i) => String(i));
    const waiting = watch(fixture.locker.acquire([...keys, 'z'], { wait: '1s' }));
    await fixture.clock.advance(1_100);
    expect(waiting.error).toMatchObject({
      message: expect.stringContaining('held 8 other locks'),
      stack: expect.stringContaining('while holding "7" and "6" and "5" and "4" and "3" and 3 more]'),
    });
  });
});
