import { type CallOptions, detached, type Locker, LockUsageError } from '../../../lib/core/index.js';
import { failure, NOTHING, Stage, watch } from './support/stage.js';

/** Takes one key after another, each inside of the work under the one before. */
async function nest(locker: Locker, keys: readonly string[], options: CallOptions = {}): Promise<void> {
  const [key, ...inner] = keys;
  if (key !== undefined) await locker.using(key, options, () => nest(locker, inner, options));
}

describe('locks in opposite orders', () => {
  let stage: Stage;
  let locker: Locker;
  beforeEach(() => ({ locker } = stage = new Stage()));

  test('the second call is refused, also when the two never met; the error names both places, and its message no key', async () => {
    await locker.using('cat', { label: 'pet:<name>' }, () =>
      locker.using('dog', { label: 'dog:<id>' }, () => undefined),
    );
    const error = await failure(locker.using('dog', () => locker.using('cat', () => 'never')));
    expect(error).toBeInstanceOf(LockUsageError);
    const { message, stack } = error as LockUsageError;
    expect(message).toMatch(
      /This call: [^ ]*.*lock-order\.spec\.ts:\d+\)?\. The earlier one: dog:<id> at .*lock-order\.spec\.ts:\d+\)?\.$/,
    );
    expect(message).not.toMatch(/"|cat/);
    expect(stack).toContain('[key "cat", store memory, while holding "dog"]');
    expect(await stage.residue()).toEqual(NOTHING);
  });

  test('is about keys, not about templates: two transfers between the same accounts, and none between others', async () => {
    await nest(locker, ['account:1', 'account:2']);
    await nest(locker, ['account:3', 'account:1']);
    await nest(locker, ['account:2', 'account:3']);
    await nest(locker, ['account:1', 'account:2']);
    expect(await failure(nest(locker, ['account:2', 'account:1']))).toMatchObject({ code: 'LOCK_USAGE' });
    expect(await failure(nest(locker, ['account:1', 'account:3']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('every lock counts that is held, not only the last one', async () => {
    await nest(locker, ['a', 'b', 'c']);
    expect(await failure(nest(locker, ['c', 'a']))).toMatchObject({ key: 'a' });
  });

  test('who does not wait is in nobody’s way, and is not refused', async () => {
    await locker.using('a', () => locker.using('b', { wait: 0 }, () => undefined));
    await nest(locker, ['b', 'a']);
    await locker.using('a', () => locker.using('b', { wait: 0 }, () => undefined));
    expect(await locker.using('a', () => locker.tryAcquire('b'))).toBeDefined();
  });

  test('a key that was tried, not waited for, is held all the same', async () => {
    await locker.using('a', { wait: 0 }, () => locker.using('b', () => undefined));
    expect(await failure(nest(locker, ['b', 'a']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('several keys in one call are taken in one order by everybody, and inside of another lock in that order, too', async () => {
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
    expect(await stage.residue()).toEqual(NOTHING);
  });

  test('two that always hold a third lock meanwhile are kept apart by it; not if they share that', async () => {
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

  test('readers count as writers do: a writer between two of them has both wait', async () => {
    await nest(locker, ['a', 'b'], { mode: 'shared' });
    expect(await failure(nest(locker, ['b', 'a'], { mode: 'shared' }))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  test('what is joined is not waited for', async () => {
    await locker.using(['a', 'b'], async () => {
      await nest(locker, ['a', 'b']);
      await nest(locker, ['b', 'a']);
      await locker.using(['a', 'b'], () => undefined);
    });
    await nest(locker, ['b', 'c', 'b']);
    await expect(nest(locker, ['b', 'c'])).resolves.not.toThrow();
  });

  test('what was released, or belongs to others, is not held', async () => {
    await nest(locker, ['a', 'b']);
    await locker.using('b', async (lease) => {
      await detached(() => locker.using('a', () => undefined));
      await lease.release();
      expect(await locker.using('a', () => 'granted')).toBe('granted');
    });
  });

  test('locks by hand are refused, too, and what is done once', async () => {
    await nest(locker, ['a', 'b']);
    const byHand = locker.using('b', () => locker.acquire('a'));
    expect(await failure(byHand)).toMatchObject({ code: 'LOCK_USAGE' });
    expect(await failure(locker.using('b', () => locker.once('a', () => undefined)))).toMatchObject({ key: 'a' });
  });

  test('stores: the same key in another one is another lock, and one order counts over all of them', async () => {
    const [shop, ledger] = [locker, new Stage().locker];
    await shop.using('a', () => ledger.using('b', () => undefined));
    await nest(shop, ['b', 'a']);
    await nest(ledger, ['b', 'a']);
    const opposite = ledger.using('b', () => shop.using('a', () => undefined));
    expect(await failure(opposite)).toMatchObject({ code: 'LOCK_USAGE', key: 'a' });
  });

  test('what is remembered has a bound: the oldest calls are forgotten', async () => {
    await nest(locker, ['a', 'b']);
    for (let i = 0; i < 5_000; i++) await nest(locker, ['c', String(i)]);
    await nest(locker, ['b', 'a']);
    expect(await failure(nest(locker, ['4999', 'c']))).toMatchObject({ code: 'LOCK_USAGE' });
  });

  describe('is checked', () => {
    const environment = process.env['NODE_ENV'];
    afterEach(() => {
      process.env['NODE_ENV'] = environment;
    });
    const turnRound = async (checkOrder?: boolean): Promise<void> => {
      const made = new Stage({ checkOrder }).locker;
      await nest(made, ['a', 'b']);
      await nest(made, ['b', 'a']);
    };

    test('everywhere but in production, unless `checkOrder` says something else', async () => {
      expect(await failure(turnRound())).toMatchObject({ code: 'LOCK_USAGE' });
      await turnRound(false);
      process.env['NODE_ENV'] = 'production';
      await turnRound();
      expect(await failure(turnRound(true))).toMatchObject({ code: 'LOCK_USAGE' });
      const wrong = 'yes' as unknown as boolean;
      expect(() => new Stage({ checkOrder: wrong })).toThrow('Option `checkOrder` must be true or false.');
    });
  });
});

describe('a time-out', () => {
  test('says that the caller held other locks meanwhile, and its stack which ones', async () => {
    const stage = new Stage({ checkOrder: false });
    await stage.other().acquire('c');
    const { locker } = stage;
    const nested = watch(
      locker.using('a', { namespace: 'shop' }, () => locker.using('b', () => locker.acquire('c', { wait: '1s' }))),
    );
    const together = watch(locker.acquire(['aa', 'bb', 'c'], { wait: '1s' }));
    const alone = watch(locker.acquire('c', { wait: '1s' }));
    await stage.clock.advance(1_100);
    expect(nested.error).toMatchObject({
      code: 'LOCK_TIMEOUT',
      message: expect.stringMatching(
        / Meanwhile the caller held 2 other locks, which the holder may be waiting for\.$/,
      ),
      stack: expect.stringContaining('[key "c", store memory, while holding "b" and "shop:a"]'),
    });
    expect(together.error).toMatchObject({ stack: expect.stringContaining('while holding "bb" and "aa"]') });
    expect(alone.error).toMatchObject({ message: expect.not.stringContaining('Meanwhile') });
  });

  test('does not speak of locks that have ended, nor of the one that is waited for', async () => {
    const stage = new Stage();
    const { locker } = stage;
    await stage.other().acquire('b');
    const after = locker.using('a', async (lease) => {
      await lease.release();
      return await failure(locker.acquire('b', { wait: '1s' }));
    });
    const siblings = locker.using('k', async () => {
      void locker.using('k', () => stage.clock.advance(3_000));
      return await failure(locker.using(['k'], { wait: '1s' }, () => 'never'));
    });
    await stage.clock.advance(1_100);
    for (const error of await Promise.all([after, siblings]))
      expect(error).toMatchObject({ code: 'LOCK_TIMEOUT', message: expect.not.stringContaining('Meanwhile') });
  });

  test('names few of many', async () => {
    const stage = new Stage();
    await stage.other().acquire('z');
    const keys = Array.from({ length: 8 }, (_, i) => String(i));
    const waiting = watch(stage.locker.acquire([...keys, 'z'], { wait: '1s' }));
    await stage.clock.advance(1_100);
    expect(waiting.error).toMatchObject({
      message: expect.stringContaining('held 8 other locks'),
      stack: expect.stringContaining('while holding "7" and "6" and "5" and "4" and "3" and 3 more]'),
    });
  });
});
