import { detached, findCurrentLease, type Lease, LockUsageError } from '../../../lib/core/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { failure, gate, LEASE, NO_LEAKS, Fixture } from '../../support/core/fixture.js';

describe('reentrancy', () => {
  // These tests start reentrant calls without awaiting them.
  captureWarnings();
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('F13: nested using() calls share one token, one acquire and one release', async () => {
    const { locker } = fixture;
    const tokens = await locker.using('k', (outer) =>
      locker.using('k', (inner) => locker.using('k', (innermost) => [outer.token, inner.token, innermost.token])),
    );
    expect(new Set(tokens).size).toBe(1);
    expect(fixture.backend.calls.map((call) => call.operation)).toEqual(['acquire', 'release']);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('a reentrant call rejects if the lease expires while it runs', async () => {
    const inner: unknown[] = [];
    await failure(
      fixture.locker.using('k', async () => {
        inner.push(await failure(fixture.locker.using('k', () => (fixture.clock.block(LEASE.ms), 'sold'))));
      }),
    );
    expect(inner).toMatchObject([{ code: 'LOCK_LOST', reason: 'expired', completed: true, result: 'sold' }]);
  });

  test('F13: a reentrant lease mirrors the outer lease until its own call ends, and then keeps its final state', async () => {
    const ended: Lease[] = [];
    const joined = (work: (lease: Lease) => void): Promise<void> =>
      fixture.locker.using('k', (lease) => {
        ended.push(lease);
        work(lease);
      });
    const error = await failure(
      fixture.locker.using('k', async (outer) => {
        await joined((lease) => {
          lease.assertHeld();
          expect([lease.state, lease.remainingMs]).toEqual(['held', LEASE.safe]);
          expect(lease.signal).toBe(outer.signal);
        });
        const [inner] = ended;
        expect([inner!.state, inner!.remainingMs, outer.state]).toEqual(['released', 0, 'held']);
        expect(() => {
          inner!.assertHeld();
        }).toThrow(LockUsageError);
        await failure(joined(() => fixture.clock.block(LEASE.ms)));
        expect(outer.state).toBe('lost');
      }),
    );
    expect(error).toMatchObject({ code: 'LOCK_LOST' });
    expect(ended.map(({ state }) => state)).toEqual(['released', 'lost']);
    expect(() => {
      ended[1]!.assertHeld();
    }).toThrow(expect.objectContaining({ code: 'LOCK_LOST', reason: 'expired' }));
    expect(await ended[1]!.release()).toEqual({ released: false, reason: 'expired' });
  });

  test('F13: acquires the key again instead of sharing a released outer lease', async () => {
    const { locker } = fixture;
    const [first, second] = await locker.using('k', async (outer) => {
      await outer.release();
      return [outer.token, await locker.using('k', (lease) => lease.token)] as const;
    });
    expect(second).toBeGreaterThan(first);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('F13: neither shares nor replaces a lost lease at any depth', async () => {
    const { locker } = fixture;
    const tokens: bigint[] = [];
    const error = await failure(
      locker.using('k', () =>
        locker.using('k', async (joined) => {
          fixture.clock.block(LEASE.ms);
          expect(() => {
            joined.assertHeld();
          }).toThrow();
          await locker.using('k', (lease) => tokens.push(lease.token));
        }),
      ),
    );
    expect(error).toMatchObject({ code: 'LOCK_LOST', completed: false });
    expect(tokens).toEqual([]);
  });

  test('F13: acquire() of a key that the caller holds throws LockUsageError, or reports busy if it does not wait', async () => {
    await fixture.locker.using('k', async () => {
      const error = await failure(fixture.locker.acquire('k'));
      expect(error).toMatchObject({ code: 'LOCK_USAGE', key: 'k', backend: 'memory' });
      expect(error).toMatchObject({
        message: expect.stringMatching(/would wait for itself\. Use using\(\), which is reentrant/),
      });
      expect(await failure(fixture.locker.acquire(['a', 'k', 'z']))).toBeInstanceOf(LockUsageError);
      expect(await failure(fixture.locker.acquire('k', { wait: 0 }))).toMatchObject({ code: 'LOCK_BUSY' });
      expect(await fixture.locker.tryAcquire('k')).toBeUndefined();
      expect(await fixture.locker.tryAcquire(['a', 'k'])).toBeUndefined();
    });
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    await fixture.locker.close();
  });

  test('releasing the outer lease inside a reentrant call throws LockUsageError instead of deadlocking', async () => {
    const error = await fixture.locker.using('k', (outer) => fixture.locker.using('k', () => failure(outer.release())));
    expect(error).toMatchObject({ code: 'LOCK_USAGE', key: 'k', backend: 'memory' });
    expect(error).toMatchObject({ message: expect.stringContaining('Release the lease outside the nested using()') });
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('a lease with reentrant calls can be released inside a reentrant call on another key', async () => {
    const { locker } = fixture;
    const open = gate();
    await locker.using('b', async (b) => {
      const child = locker.using('b', () => open.opened);
      const released = await locker.using('k', () => locker.using('k', () => [b.release()]));
      open.open();
      await child;
      expect(await Promise.all(released)).toEqual([{ released: true }]);
    });
  });

  test('code inside detached() does not inherit the lease, and finds the key busy', async () => {
    const { locker } = fixture;
    await locker.using('k', async () => {
      const error = await failure(detached(() => locker.using('k', { wait: 0 }, () => 'never')));
      expect(error).toMatchObject({ code: 'LOCK_BUSY' });
      detached(() => {
        expect(findCurrentLease()).toBeUndefined();
      });
      expect(findCurrentLease()).toBeDefined();
    });
  });

  test('a Locker does not share the leases of another Locker', async () => {
    const other = fixture.createLocker();
    await fixture.locker.using('k', async () => {
      expect(await failure(other.using('k', { wait: 0 }, () => 'never'))).toMatchObject({ code: 'LOCK_BUSY' });
      expect(await other.tryAcquire('k')).toBeUndefined();
    });
  });

  test('the same key in two namespaces is two locks', async () => {
    const { locker } = fixture;
    const tokens = await locker.using('k', { namespace: 'a' }, (a) =>
      locker.using('k', { namespace: 'b' }, (b) => [a.storeKey, b.storeKey]),
    );
    expect(tokens).toEqual(['a:k', 'b:k']);
    expect(fixture.backend.count('acquire')).toBe(2);
  });
});
