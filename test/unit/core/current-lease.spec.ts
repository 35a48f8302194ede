import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { currentLease, currentLeases, findCurrentLease, Locker } from '../../../lib/core/index.js';
import { failure, LEASE, Fixture } from '../../support/core/fixture.js';

describe('currentLease', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('returns the innermost lease, or the lease for a key with or without its namespace, and throws if there is none', async () => {
    const locker = fixture.createLocker({ namespace: 'shop' });
    expect(() => currentLease()).toThrow(
      /^currentLease\(\) found no lease\. Call it inside a @Locked method or a using\(\) callback/,
    );
    expect(findCurrentLease()).toBeUndefined();
    await locker.using('a', async (a) => {
      await locker.using('b', async (b) => {
        await fixture.settle();
        expect(currentLease()).toBe(b);
        expect(currentLease('a')).toBe(a);
        expect(currentLease('shop:a')).toBe(a);
        expect(findCurrentLease('c')).toBeUndefined();
        expect(() => currentLease('c')).toThrow(/^currentLease\(\) found no lease on this key\. /);
        expect(() => currentLease('c')).toThrow(expect.objectContaining({ code: 'LOCK_USAGE', key: 'c' }));
      });
      expect(currentLease()).toBe(a);
      await a.release();
      expect(findCurrentLease()).toBeUndefined();
    });
  });

  test('returns a lost lease, so that assertHeld() reports the loss', async () => {
    await failure(
      fixture.locker.using('k', () => {
        fixture.clock.block(LEASE.ms);
        expect(() => {
          currentLease('k').assertHeld();
        }).toThrow(expect.objectContaining({ code: 'LOCK_LOST' }));
        expect(currentLease('k').state).toBe('lost');
      }),
    );
  });

  test('stands for all keys of its call in assertHeld(), and otherwise for the last key', async () => {
    const call = fixture.locker.using(['a', 'b'], async (leases) => {
      const lease = currentLease();
      expect([lease.key, lease.token, lease.toJSON()]).toEqual(['b', leases.of('b').token, leases.of('b').toJSON()]);
      expect(currentLease()).toBe(lease);
      await fixture.locker.revoke('a', { token: leases.of('a').token, reason: 'test' });
      currentLease('b').assertHeld();
      expect(() => lease.assertHeld()).toThrow(expect.objectContaining({ code: 'LOCK_LOST', key: 'a' }));
    });
    expect(await failure(call)).toMatchObject({ code: 'LOCK_LOST', completed: true });
  });

  test('currentLeases() returns the leases of the innermost call', async () => {
    const getKeys = (): string[] => currentLeases().leases.map(({ key }) => key);
    expect(getKeys).toThrow('currentLeases() found no lease. Call it inside');
    await fixture.locker.using(['b', 'a'], async () => {
      expect([getKeys(), await fixture.locker.using('c', getKeys)]).toEqual([['a', 'b'], ['c']]);
    });
  });

  test('explains a missing key by the escaping of key templates, not by the async context', async () => {
    await fixture.locker.using(['account:org%3A1'], (leases) => {
      for (const find of [currentLease, (key: string) => leases.of(key)]) {
        expect(() => find('account:org:1')).toThrow(/key template escapes.*currentLeases\(\)/);
        expect(() => find('account:org:1')).not.toThrow(/async context/);
      }
    });
  });

  test('a lease serialises to JSON with its token as a string and without its owner', async () => {
    const lease = await fixture.locker.acquire('k', { namespace: 'shop' });
    const expected = { key: 'k', storeKey: 'shop:k', backend: 'memory', token: String(lease.token), state: 'held' };
    expect(JSON.parse(JSON.stringify(lease))).toEqual(expected);
  });

  test('finds no lease in an abort handler, even if the timer was set inside another lock', async () => {
    // Uses real timers, because they run in the async context that set them.
    const locker = new Locker(new MemoryBackend());
    const found = await locker.using('outer', async () => {
      const stuck = await locker.acquire('stuck', { maxHold: 1 });
      return await new Promise((resolve) => {
        stuck.signal.addEventListener('abort', () => {
          resolve(findCurrentLease());
        });
      });
    });
    expect(found).toBeUndefined();
    await locker.close();
  });
});
