import { MemoryBackend } from '../../../lib/backends/memory/index.js';
import { currentLease, findCurrentLease, Locker } from '../../../lib/core/index.js';
import { failure, LEASE, Fixture } from './support/fixture.js';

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
