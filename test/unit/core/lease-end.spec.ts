import { isLockError, LockLostError } from '../../../lib/core/index.js';
import { delayReply, delayRequest, blackhole, fails, pause, replyLost } from '../../support/core/faulty-backend.js';
import { failure, gate, LEASE, Fixture, watch } from '../../support/core/fixture.js';

describe('lease expiry, loss and release', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('F21: without replies, the lease becomes suspect and its signal aborts one safety margin before the deadline', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = blackhole;
    await fixture.clock.advance(LEASE.safe - 1);
    expect(lease.state).toBe('suspect');
    expect(lease.signal.aborted).toBe(false);
    expect(lease.remainingMs).toBe(1);
    lease.assertHeld();
    await fixture.clock.advance(1);
    expect(lease.signal.aborted).toBe(true);
    expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'expired', completed: false });
    expect(lease.state).toBe('lost');
    expect(lease.remainingMs).toBe(0);
  });

  test('a loss has the renewal error as its cause, unless a later renewal succeeded', async () => {
    const refused = new Error('refused');
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = fails(refused);
    const error = await failure(fixture.locker.using('other', () => fixture.clock.advance(LEASE.ms)));
    expect(error).toMatchObject({ completed: true, cause: { code: 'LOCK_BACKEND', cause: refused } });
    expect(lease.signal.reason).toMatchObject({ cause: { code: 'LOCK_BACKEND', cause: refused } });

    const next = await fixture.locker.acquire('k');
    await fixture.clock.advance(LEASE.ms / 2);
    delete fixture.backend.always.renew;
    await fixture.clock.advance(LEASE.ms / 4);
    expect(next.state).toBe('held');
    fixture.clock.block(LEASE.ms);
    await fixture.clock.advance(0);
    expect((next.signal.reason as Error).cause).toBeUndefined();
  });

  test('a renewal that fails after the loss does not replace its cause', async () => {
    const lease = await fixture.locker.acquire('k');
    let failures = 0;
    fixture.backend.always.renew = async (_apply, clock) => {
      // Takes almost the whole renewal timeout, so that a renewal is in flight when the lease is lost.
      await pause(clock, LEASE.ms / 6 - 10);
      throw new Error(String(failures++));
    };
    await fixture.clock.advance(LEASE.safe);
    const { cause } = lease.signal.reason as Error;
    const before = failures;
    await fixture.clock.advance(1_000);
    expect(failures).toBeGreaterThan(before);
    const assertError = (await failure(Promise.resolve().then(() => lease.assertHeld()))) as Error;
    expect(assertError.cause).toBe(cause);
  });

  test('aborts the signal on time even if another hold was checked just before', async () => {
    const one = await fixture.locker.acquire('one');
    await fixture.clock.advance(1);
    const two = await fixture.locker.acquire('two');
    fixture.backend.always.renew = blackhole;
    await fixture.clock.advance(LEASE.safe - 1);
    expect([one.signal.aborted, two.signal.aborted]).toEqual([true, false]);
    await fixture.clock.advance(1);
    expect(two.signal.aborted).toBe(true);
  });

  test('F02, F03: after a process pause, assertHeld() throws immediately, before any timer has fired', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.block(LEASE.safe - 1);
    lease.assertHeld();
    fixture.clock.block(1);
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    expect(lease.state).toBe('lost');
    expect(lease.signal.aborted).toBe(true);
    expect(await lease.release()).toEqual({ released: false, reason: 'expired' });
  });

  test('a loss does not affect the next lease on the same key', async () => {
    const lost = await fixture.locker.acquire('k');
    fixture.clock.block(LEASE.ms);
    expect(() => {
      lost.assertHeld();
    }).toThrow(LockLostError);
    const next = await fixture.locker.acquire('k');
    await fixture.clock.advance(100);
    expect(next.state).toBe('held');
  });

  test('F02: using() rejects after the lease has expired, even if the callback never checked it', async () => {
    const error = await failure(fixture.locker.using('k', () => (fixture.clock.block(LEASE.safe), 'sold')));
    expect(error).toMatchObject({ code: 'LOCK_LOST', reason: 'expired', completed: true, result: 'sold' });
  });

  test('F02: releasing a stale lease does not release the lock of the next holder', async () => {
    const stale = await fixture.locker.acquire('k');
    fixture.clock.block(LEASE.ms);
    const next = await fixture.createLocker().acquire('k');
    expect(await stale.release()).toEqual({ released: false, reason: 'expired' });
    await fixture.settle();
    expect(await fixture.createLocker().tryAcquire('k')).toBeUndefined();
    expect(next.token).toBeGreaterThan(stale.token);
  });

  test('F03: renews late and keeps the lease if the event loop unblocks before the safety margin', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.block(LEASE.safe - 100);
    await fixture.clock.advance(0);
    expect(lease.state).toBe('held');
    expect(lease.remainingMs).toBe(LEASE.safe);
  });

  test('the deadline counts from before the request was sent, not from the reply', async () => {
    fixture.backend.next.acquire = [delayReply(1_500)];
    const pending = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(1_500);
    expect(pending.value?.remainingMs).toBe(LEASE.safe - 1_500);
  });

  test('F25: a grant with less than half of its lease left is released and never reaches the caller', async () => {
    fixture.backend.next.acquire = [delayReply(120)];
    const late = watch(fixture.locker.acquire('k', { lease: '200ms', wait: '1s' }));
    await fixture.clock.advance(119);
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(1);
    expect(late.state).toBe('pending');
    expect(await fixture.probeToken('k')).toBeDefined();
    await fixture.clock.advance(100);
    expect(late.value?.remainingMs).toBeGreaterThan(50);
  });

  test('a late renewal does not revive a lost lease, which is released at its deadline', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = delayRequest(6_000);
    await fixture.clock.advance(LEASE.safe);
    expect(lease.state).toBe('lost');
    const renewals = fixture.backend.count('renew');
    await fixture.clock.advance(LEASE.deadline - LEASE.safe - 1);
    expect([lease.state, fixture.backend.count('renew')]).toEqual(['lost', renewals]);
    expect(fixture.backend.count('release')).toBe(0);
    await fixture.clock.advance(1);
    expect(fixture.backend.count('release')).toBe(1);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('releases a lost lease at its deadline when an unanswered renewal has extended it', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = replyLost;
    await fixture.clock.advance(LEASE.deadline - 1);
    expect([lease.state, await fixture.probeToken('k')]).toEqual(['lost', undefined]);
    await fixture.clock.advance(1);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('retries the release of a lost lease while the backend is unavailable', async () => {
    await fixture.locker.acquire('k');
    fixture.backend.always.renew = replyLost;
    fixture.backend.next.release = [fails(new Error('unreachable')), blackhole];
    await fixture.clock.advance(LEASE.deadline + 2_000);
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(200);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('F10: close() neither waits for the deadline of a lost lease nor releases it early', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = replyLost;
    await fixture.clock.advance(LEASE.safe);
    expect(lease.state).toBe('lost');
    await fixture.locker.close();
    await fixture.clock.advance(60_000);
    expect(fixture.backend.count('release')).toBe(0);
  });

  test('no renewal follows a release, and an in-flight renewal has no effect', async () => {
    fixture.backend.always.renew = delayReply(1_000);
    const lease = await fixture.locker.acquire('k');
    while (fixture.backend.count('renew') === 0) await fixture.clock.advance(100);
    expect(await lease.release()).toEqual({ released: true });
    await fixture.clock.advance(60_000);
    expect([fixture.backend.count('renew'), fixture.backend.count('release')]).toEqual([1, 1]);
    expect(lease.state).toBe('released');
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('F06: repeated releases send one request and return the same result, also after a loss', async () => {
    const lease = await fixture.locker.acquire('k');
    const results = await Promise.all([lease.release(), lease.release()]);
    expect([...results, await lease.release()]).toEqual([{ released: true }, { released: true }, { released: true }]);
    expect(fixture.backend.count('release')).toBe(1);

    const lost = await fixture.locker.acquire('k');
    fixture.backend.always.renew = blackhole;
    await fixture.clock.advance(LEASE.safe);
    expect(await lost.release()).toEqual({ released: false, reason: 'expired' });
    expect(await lost.release()).toEqual({ released: false, reason: 'expired' });
    expect(fixture.backend.count('release')).toBe(1);
  });

  test('F53: releasing a lock that was deleted from the backend returns reason taken', async () => {
    const lease = await fixture.locker.acquire('k');
    await fixture.real.abandon('k', fixture.backend.calls[0]!.owner!);
    expect(await lease.release()).toEqual({ released: false, reason: 'taken' });
  });

  test('assertHeld() on a released lease throws a usage error, and the lease never becomes lost', async () => {
    const lease = await fixture.locker.acquire('k');
    await lease.release();
    const assertHeld = () => lease.assertHeld();
    expect(assertHeld).toThrow(expect.objectContaining({ code: 'LOCK_USAGE', key: 'k', backend: 'memory' }));
    expect(assertHeld).toThrow('already been released. Finish the protected work before releasing the lease.');
    expect([lease.state, lease.remainingMs, lease.signal.aborted]).toEqual(['released', 0, false]);
    await fixture.clock.advance(60_000);
    expect([lease.state, lease.signal.aborted]).toEqual(['released', false]);
  });

  test('loses the lease immediately when the backend refuses a renewal', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.jumpWall(3_600_000);
    fixture.backend.next.renew = [async () => false as never];
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    await fixture.settle();
    expect(lease.signal.reason).toMatchObject({ reason: 'taken' });
    expect(() => {
      lease.assertHeld();
    }).toThrow(expect.objectContaining({ reason: 'taken' }));
    expect(await lease.release()).toEqual({ released: false, reason: 'taken' });
  });

  test('an abort listener fires even if `lease.signal` is read again after it was added', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = blackhole;
    let aborts = 0;
    lease.signal.addEventListener('abort', () => aborts++);
    expect(lease.signal.aborted).toBe(false);
    await fixture.clock.advance(LEASE.ms);
    expect(aborts).toBe(1);
  });

  test('a running callback learns of a loss through its signal', async () => {
    fixture.backend.always.renew = replyLost;
    const aborted = gate();
    const done = watch(
      fixture.locker.using('k', async (lease) => {
        lease.signal.addEventListener('abort', aborted.open);
        await aborted.opened;
        lease.signal.throwIfAborted();
      }),
    );
    await fixture.clock.advance(LEASE.safe);
    expect(isLockError(done.error) && done.error.code).toBe('LOCK_LOST');
  });
});
