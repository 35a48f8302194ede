import { jest } from '@jest/globals';
import { memory } from 'nestjs-locked';
import { LockBackendError } from '../../../../lib/core/contract/errors.js';
import type { MarkStore } from '../../../../lib/core/contract/marks.js';
import { MAX_MARK_LENGTH } from '../../../../lib/core/contract/marks.js';
import { MarkLocks } from '../../../../lib/nest/nestjs-locks/mark-locks.js';
import { FakeClock } from '../../../../lib/testing/index.js';

const HOUR = 60 * 60 * 1000;

/** Wraps a MarkStore to record the key and text of each write. Sends each write `repeats` times, as a retry would. */
function recordWrites(marks: MarkStore, repeats = 1) {
  const names: string[] = [];
  const texts: string[] = [];
  const recorder: MarkStore = {
    read: (key) => marks.read(key),
    replace: async (key, ...rest) => {
      names.push(key);
      texts.push(rest[1]);
      for (let i = 1; i < repeats; i++) await marks.replace(key, ...rest);
      return await marks.replace(key, ...rest);
    },
  };
  return { names, texts, recorder };
}

describe('MarkLocks', () => {
  let clock: FakeClock;
  let marks: MarkStore;
  let locks: MarkLocks;

  beforeEach(() => {
    clock = new FakeClock();
    marks = memory({ clock }).marks!;
    locks = new MarkLocks(marks, '');
  });

  const acquireToken = async (ttl = HOUR): Promise<number> => {
    const result = await locks.acquire('key', 'a', ttl);
    return result.acquired ? result.fencingToken : 0;
  };

  it("uses the backend's time in µs for tokens, which grow even within one ms or after a clock rollback", async () => {
    const first = await acquireToken();
    expect(first).toBe(clock.wall() * 1000);
    await locks.release('key', 'a');
    expect(await acquireToken()).toBe(first + 1);
    await locks.release('key', 'a');
    clock.jumpWall(-23 * HOUR);
    expect(await acquireToken()).toBe(first + 2);
  });

  it('expires a lock exactly at the end of its TTL', async () => {
    await acquireToken(HOUR);
    clock.block(HOUR - 1);
    expect(await acquireToken()).toBe(0);
    clock.block(1);
    expect(await acquireToken()).toBeGreaterThan(0);
  });

  it.each([
    ['held', HOUR + 24 * HOUR, async () => undefined],
    ['released', 24 * HOUR, () => locks.release('key', 'a')],
    ['renewed', 2 * HOUR + 24 * HOUR, () => locks.renew('key', 'a', 2 * HOUR)],
  ])('removes the mark of a %s lock 24 hours after the lock ends', async (_, retentionMs, action) => {
    const { names, recorder } = recordWrites(marks);
    locks = new MarkLocks(recorder, '');
    await acquireToken(HOUR);
    await action();
    const [name = ''] = names;
    clock.block(retentionMs - 1);
    expect((await marks.read(name)).text).toBeDefined();
    clock.block(1);
    expect((await marks.read(name)).text).toBeUndefined();
  });

  it('treats a write that is sent twice as one operation', async () => {
    const { recorder } = recordWrites(marks, 2);
    locks = new MarkLocks(recorder, '');
    expect(await acquireToken()).toBeGreaterThan(0);
    expect([await locks.renew('key', 'a', HOUR), await locks.release('key', 'a')]).toEqual([true, true]);
    expect(await locks.release('key', 'a')).toBe(false);
  });

  it('distinguishes two calls by the same owner in the same ms', async () => {
    expect((await Promise.all([acquireToken(), acquireToken()])).filter(Boolean)).toHaveLength(1);
    const releases = await Promise.all([locks.release('key', 'a'), locks.release('key', 'a')]);
    expect(releases.filter(Boolean)).toHaveLength(1);
  });

  it.each(['a', 'b'])(
    'reports a release as successful when owner %s acquires the key before the reply arrives',
    async (owner) => {
      const next = new MarkLocks(marks, '');
      await acquireToken();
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
    },
  );

  it('reports the key as taken when every compare-and-set fails', async () => {
    let attempts = 0;
    const alwaysConflicting: MarkStore = {
      read: (key) => marks.read(key),
      replace: () => Promise.resolve(++attempts < 0),
    };
    locks = new MarkLocks(alwaysConflicting, '');
    expect(await locks.acquire('key', 'a', HOUR)).toEqual({ acquired: false });
    expect(attempts).toBeLessThan(1_000);
  });

  it('passes on backend errors', async () => {
    const error = new Error('no route');
    locks = new MarkLocks({ read: () => Promise.reject(error), replace: () => Promise.reject(error) }, '');
    await expect(locks.acquire('key', 'a', HOUR)).rejects.toBe(error);
  });

  describe('after a write of acquire() with an unknown outcome', () => {
    const OUTAGE = new LockBackendError('No reply.', { outcome: 'unknown' });
    let isDown: boolean;
    let isClosed: boolean;
    let requests: number;

    beforeEach(() => {
      jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask'] });
      [isDown, isClosed, requests] = [false, false, 0];
    });
    afterEach(() => jest.useRealTimers());

    /** Lets an outage begin with the write. Returns a function that delivers that write to the backend. */
    async function failAcquire(ttl = HOUR): Promise<() => Promise<boolean>> {
      let deliver: (() => Promise<boolean>) | undefined;
      const flaky: MarkStore = {
        read: (key) => (requests++, isDown ? Promise.reject(OUTAGE) : marks.read(key)),
        replace: (...change) => {
          if (deliver) return marks.replace(...change);
          [deliver, isDown] = [() => marks.replace(...change), true];
          return Promise.reject(OUTAGE);
        },
      };
      await expect(new MarkLocks(flaky, '', () => isClosed).acquire('key', 'a', ttl)).rejects.toBe(OUTAGE);
      await jest.advanceTimersByTimeAsync(3_000);
      return deliver!;
    }

    async function recover(): Promise<void> {
      isDown = false;
      await jest.advanceTimersByTimeAsync(3_000);
    }

    it('frees the key if the write was applied, and does not reuse its token', async () => {
      await (
        await failAcquire()
      )();
      await recover();
      expect(await acquireToken()).toBe(clock.wall() * 1000 + 1);
    });

    it('makes the write fail if it arrives late', async () => {
      const deliver = await failAcquire();
      await recover();
      expect(await deliver()).toBe(false);
      expect(await acquireToken()).toBeGreaterThan(0);
    });

    it('keeps the lock that another call has got with the same owner and token', async () => {
      await failAcquire();
      expect(await acquireToken()).toBe(clock.wall() * 1000);
      await recover();
      expect(await locks.renew('key', 'a', HOUR)).toBe(true);
    });

    it.each([
      ['the lock has expired', 2_000, false],
      ['shutdown', HOUR, true],
    ])('stops retrying after %s', async (_, ttl, closes) => {
      await failAcquire(ttl);
      [isClosed, requests] = [closes, 0];
      await jest.advanceTimersByTimeAsync(10_000);
      expect([requests, jest.getTimerCount()]).toEqual([0, 0]);
    });
  });

  it.each([0, -1, NaN, Infinity, '30', null])('rejects a ttl of %p', async (ttl) => {
    await expect(locks.acquire('key', 'a', ttl as never)).rejects.toMatchObject({ code: 'LOCK_OPTIONS' });
    await expect(locks.renew('key', 'a', ttl as never)).rejects.toMatchObject({ code: 'LOCK_OPTIONS' });
  });

  it('isolates namespaces', async () => {
    await acquireToken();
    expect(await new MarkLocks(marks, 'shop').acquire('key', 'a', HOUR)).toMatchObject({ acquired: true });
  });

  it('writes only keys and texts that every backend accepts, and keeps the key readable where possible', async () => {
    const { names, texts, recorder } = recordWrites(marks);
    locks = new MarkLocks(recorder, 'n'.repeat(64));
    for (const key of ['nightly report', '\0', 'é'.repeat(500)])
      await locks.acquire(key, 'ö'.repeat(5_000), 30 * 24 * HOUR);
    expect(names[0]).toMatch(/^n+:@nestjs\/locks:nightly report$/);
    for (const name of names) expect(Buffer.byteLength(name)).toBeLessThanOrEqual(512);
    expect(names.filter((name) => /\p{Cc}/u.test(name))).toEqual([]);
    expect(texts.filter((text) => !/^[ -~]+$/.test(text) || text.length > MAX_MARK_LENGTH)).toEqual([]);
  });
});
