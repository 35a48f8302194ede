import { memory } from 'nestjs-locked';
import type { MarkStore } from '../../../../lib/core/contract/marks.js';
import { MAX_MARK_LENGTH } from '../../../../lib/core/contract/marks.js';
import { MarkLocks } from '../../../../lib/nest/nestjs-locks/mark-locks.js';
import { FakeClock } from '../../../../lib/testing/index.js';

const HOUR = 60 * 60 * 1000;

/** What the locks write into the marks, and under which names. */
function recorded(marks: MarkStore, repeats = 1) {
  const names: string[] = [];
  const texts: string[] = [];
  const store: MarkStore = {
    read: (key) => marks.read(key),
    replace: async (key, ...rest) => {
      names.push(key);
      texts.push(rest[1]);
      for (let i = 1; i < repeats; i++) await marks.replace(key, ...rest);
      return await marks.replace(key, ...rest);
    },
  };
  return { names, texts, store };
}

describe('locks in marks', () => {
  let clock: FakeClock;
  let marks: MarkStore;
  let locks: MarkLocks;

  beforeEach(() => {
    clock = new FakeClock();
    marks = memory({ clock }).marks!;
    locks = new MarkLocks(marks, '');
  });

  const tokenOf = async (ttl = HOUR): Promise<number> => {
    const answer = await locks.acquire('key', 'a', ttl);
    return answer.acquired ? answer.fencingToken : 0;
  };

  it('have tokens of the store’s clock, in µs, which grow also within one ms and when it is set back', async () => {
    const first = await tokenOf();
    expect(first).toBe(clock.wall() * 1000);
    await locks.release('key', 'a');
    expect(await tokenOf()).toBe(first + 1);
    await locks.release('key', 'a');
    clock.jumpWall(-23 * HOUR);
    expect(await tokenOf()).toBe(first + 2);
  });

  it('end at the very ms', async () => {
    await tokenOf(HOUR);
    clock.block(HOUR - 1);
    expect(await tokenOf()).toBe(0);
    clock.block(1);
    expect(await tokenOf()).toBeGreaterThan(0);
  });

  it.each([
    ['held', HOUR + 24 * HOUR, async () => undefined],
    ['released', 24 * HOUR, () => locks.release('key', 'a')],
    ['renewed', 2 * HOUR + 24 * HOUR, () => locks.renew('key', 'a', 2 * HOUR)],
  ])('leave nothing for ever: a key that was %s', async (_, keptMs, then) => {
    const { names, store } = recorded(marks);
    locks = new MarkLocks(store, '');
    await tokenOf(HOUR);
    await then();
    const [name = ''] = names;
    clock.block(keptMs - 1);
    expect((await marks.read(name)).text).toBeDefined();
    clock.block(1);
    expect((await marks.read(name)).text).toBeUndefined();
  });

  it('take a repeated command for one', async () => {
    const { store } = recorded(marks, 2);
    locks = new MarkLocks(store, '');
    expect(await tokenOf()).toBeGreaterThan(0);
    expect([await locks.renew('key', 'a', HOUR), await locks.release('key', 'a')]).toEqual([true, true]);
    expect(await locks.release('key', 'a')).toBe(false);
  });

  it('take two calls of one owner in the same ms for two', async () => {
    expect((await Promise.all([tokenOf(), tokenOf()])).filter(Boolean)).toHaveLength(1);
    const releases = await Promise.all([locks.release('key', 'a'), locks.release('key', 'a')]);
    expect(releases.filter(Boolean)).toHaveLength(1);
  });

  it.each(['a', 'b'])('are released once where the next holder, %s, is faster than the answer', async (owner) => {
    const next = new MarkLocks(marks, '');
    await tokenOf();
    locks = new MarkLocks(
      {
        read: (key) => marks.read(key),
        replace: async (...change) => {
          await marks.replace(...change);
          await next.acquire('key', owner, HOUR);
          return false;
        },
      },
      '',
    );
    expect(await locks.release('key', 'a')).toBe(true);
    expect(await next.release('key', owner)).toBe(true);
  });

  it('answer that the key is taken when somebody is always faster', async () => {
    let tries = 0;
    const overtaken: MarkStore = { read: (key) => marks.read(key), replace: () => Promise.resolve(++tries < 0) };
    locks = new MarkLocks(overtaken, '');
    expect(await locks.acquire('key', 'a', HOUR)).toEqual({ acquired: false });
    expect(tries).toBeLessThan(1_000);
  });

  it('throw what the store throws', async () => {
    const trouble = new Error('no route');
    locks = new MarkLocks({ read: () => Promise.reject(trouble), replace: () => Promise.reject(trouble) }, '');
    await expect(locks.acquire('key', 'a', HOUR)).rejects.toBe(trouble);
  });

  it.each([0, -1, NaN, Infinity, '30', null])('refuse a ttl of %p', async (ttl) => {
    await expect(locks.acquire('key', 'a', ttl as never)).rejects.toMatchObject({ code: 'LOCK_OPTIONS' });
    await expect(locks.renew('key', 'a', ttl as never)).rejects.toMatchObject({ code: 'LOCK_OPTIONS' });
  });

  it('are apart in each namespace', async () => {
    await tokenOf();
    expect(await new MarkLocks(marks, 'shop').acquire('key', 'a', HOUR)).toMatchObject({ acquired: true });
  });

  it('write what every store takes, and show the key where it can be shown', async () => {
    const { names, texts, store } = recorded(marks);
    locks = new MarkLocks(store, 'n'.repeat(64));
    for (const key of ['nightly report', '\0', 'é'.repeat(500)])
      await locks.acquire(key, 'ö'.repeat(5_000), 30 * 24 * HOUR);
    expect(names[0]).toMatch(/^n+:@nestjs\/locks:nightly report$/);
    for (const name of names) expect(Buffer.byteLength(name)).toBeLessThanOrEqual(512);
    expect(names.filter((name) => /\p{Cc}/u.test(name))).toEqual([]);
    expect(texts.filter((text) => !/^[ -~]+$/.test(text) || text.length > MAX_MARK_LENGTH)).toEqual([]);
  });
});
