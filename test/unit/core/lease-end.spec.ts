import { isLockError, LockLostError } from '../../../lib/core/index.js';
import { answeredAfter, arrivesAfter, blackhole, fails, pause, replyLost } from './support/faulty-store.js';
import { failure, gate, LEASE, Stage, watch } from './support/stage.js';

describe('the end of a lease', () => {
  let stage: Stage;
  beforeEach(() => (stage = new Stage()));

  test('F21: a store that falls silent: suspect, then the signal aborts at D − M, before the lease ends', async () => {
    const lease = await stage.locker.acquire('k');
    stage.store.always.renew = blackhole;
    await stage.clock.advance(LEASE.safe - 1);
    expect(lease.state).toBe('suspect');
    expect(lease.signal.aborted).toBe(false);
    expect(lease.remainingMs).toBe(1);
    lease.assertHeld();
    await stage.clock.advance(1);
    expect(lease.signal.aborted).toBe(true);
    expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'expired', completed: false });
    expect(lease.state).toBe('lost');
    expect(lease.remainingMs).toBe(0);
  });

  test('R03: whoever loses a lease learns what kept it from being renewed, and nothing that was over by then', async () => {
    const refused = new Error('refused');
    const lease = await stage.locker.acquire('k');
    stage.store.always.renew = fails(refused);
    const error = await failure(stage.locker.using('other', () => stage.clock.advance(LEASE.ms)));
    expect(error).toMatchObject({ completed: true, cause: { code: 'LOCK_BACKEND', cause: refused } });
    expect(lease.signal.reason).toMatchObject({ cause: { code: 'LOCK_BACKEND', cause: refused } });

    const next = await stage.locker.acquire('k');
    await stage.clock.advance(LEASE.ms / 2);
    delete stage.store.always.renew;
    await stage.clock.advance(LEASE.ms / 4);
    expect(next.state).toBe('held');
    stage.clock.block(LEASE.ms);
    await stage.clock.advance(0);
    expect((next.signal.reason as Error).cause).toBeUndefined();
  });

  test('a renewal that fails when the lease is over is not what it was lost by', async () => {
    const lease = await stage.locker.acquire('k');
    let failures = 0;
    stage.store.always.renew = async (_apply, clock) => {
      // Nearly as long as a renewal may take: one is under way when the lease ends.
      await pause(clock, LEASE.ms / 6 - 10);
      throw new Error(String(failures++));
    };
    await stage.clock.advance(LEASE.safe);
    const { cause } = lease.signal.reason as Error;
    const before = failures;
    await stage.clock.advance(1_000);
    expect(failures).toBeGreaterThan(before);
    const asked = (await failure(Promise.resolve().then(() => lease.assertHeld()))) as Error;
    expect(asked.cause).toBe(cause);
  });

  test('the signal is not late because another hold was looked after a moment before', async () => {
    const one = await stage.locker.acquire('one');
    await stage.clock.advance(1);
    const two = await stage.locker.acquire('two');
    stage.store.always.renew = blackhole;
    await stage.clock.advance(LEASE.safe - 1);
    expect([one.signal.aborted, two.signal.aborted]).toEqual([true, false]);
    await stage.clock.advance(1);
    expect(two.signal.aborted).toBe(true);
  });

  test('R23, F02, F03: after a stopped process assertHeld throws at the first line, before any timer has fired', async () => {
    const lease = await stage.locker.acquire('k');
    stage.clock.block(LEASE.safe - 1);
    lease.assertHeld();
    stage.clock.block(1);
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    expect(lease.state).toBe('lost');
    expect(lease.signal.aborted).toBe(true);
    expect(await lease.release()).toEqual({ released: false, reason: 'expired' });
  });

  test('a loss is told once: it does not reach the lease that is granted after it', async () => {
    const lost = await stage.locker.acquire('k');
    stage.clock.block(LEASE.ms);
    expect(() => {
      lost.assertHeld();
    }).toThrow(LockLostError);
    const next = await stage.locker.acquire('k');
    await stage.clock.advance(100);
    expect(next.state).toBe('held');
  });

  test('F02: using never reports success after the lease has ended, although nobody has asked', async () => {
    const error = await failure(stage.locker.using('k', () => (stage.clock.block(LEASE.safe), 'sold')));
    expect(error).toMatchObject({ code: 'LOCK_LOST', reason: 'expired', completed: true, result: 'sold' });
  });

  test('F02: a stale lease after a takeover cannot release the next holder', async () => {
    const stale = await stage.locker.acquire('k');
    stage.clock.block(LEASE.ms);
    const next = await stage.other().acquire('k');
    expect(await stale.release()).toEqual({ released: false, reason: 'expired' });
    await stage.settle();
    expect(await stage.other().tryAcquire('k')).toBeUndefined();
    expect(next.token).toBeGreaterThan(stale.token);
  });

  test('R23, F03: an event loop that was blocked for less than D − M renews late, and nothing was lost', async () => {
    const lease = await stage.locker.acquire('k');
    stage.clock.block(LEASE.safe - 100);
    await stage.clock.advance(0);
    expect(lease.state).toBe('held');
    expect(lease.remainingMs).toBe(LEASE.safe);
  });

  test('R06: the deadline counts from before the request was sent, not from the answer', async () => {
    stage.store.next.acquire = [answeredAfter(1_500)];
    const pending = watch(stage.locker.acquire('k'));
    await stage.clock.advance(1_500);
    expect(pending.value?.remainingMs).toBe(LEASE.safe - 1_500);
  });

  test('R06, F25: a grant with less than half its lease left is given back and never returned', async () => {
    stage.store.next.acquire = [answeredAfter(120)];
    const late = watch(stage.locker.acquire('k', { lease: '200ms', wait: '1s' }));
    await stage.clock.advance(119);
    expect(await stage.freeToken('k')).toBeUndefined();
    await stage.clock.advance(1);
    expect(late.state).toBe('pending');
    expect(await stage.freeToken('k')).toBeDefined();
    await stage.clock.advance(100);
    expect(late.value?.remainingMs).toBeGreaterThan(50);
  });

  test('a late answer never revives a lost lease; what lives on is given back when its holder has had the time to stop', async () => {
    const lease = await stage.locker.acquire('k');
    stage.store.always.renew = arrivesAfter(6_000);
    await stage.clock.advance(LEASE.safe);
    expect(lease.state).toBe('lost');
    const renewals = stage.store.count('renew');
    await stage.clock.advance(LEASE.deadline - LEASE.safe - 1);
    expect([lease.state, stage.store.count('renew')]).toEqual(['lost', renewals]);
    expect(stage.store.count('release')).toBe(0);
    await stage.clock.advance(1);
    expect(stage.store.count('release')).toBe(1);
    expect(await stage.freeToken('k')).toBeDefined();
  });

  test('releases a lost lease at its deadline when an unanswered renewal has extended it', async () => {
    const lease = await stage.locker.acquire('k');
    stage.store.always.renew = replyLost;
    await stage.clock.advance(LEASE.deadline - 1);
    expect([lease.state, await stage.freeToken('k')]).toEqual(['lost', undefined]);
    await stage.clock.advance(1);
    expect(await stage.freeToken('k')).toBeDefined();
  });

  test('retries the release of a lost lease while the backend is unavailable', async () => {
    await stage.locker.acquire('k');
    stage.store.always.renew = replyLost;
    stage.store.next.release = [fails(new Error('unreachable')), blackhole];
    await stage.clock.advance(LEASE.deadline + 2_000);
    expect(await stage.freeToken('k')).toBeUndefined();
    await stage.clock.advance(200);
    expect(await stage.freeToken('k')).toBeDefined();
  });

  test('F10: close() neither waits for the deadline of a lost lease nor releases it early', async () => {
    const lease = await stage.locker.acquire('k');
    stage.store.always.renew = replyLost;
    await stage.clock.advance(LEASE.safe);
    expect(lease.state).toBe('lost');
    await stage.locker.close();
    await stage.clock.advance(60_000);
    expect(stage.store.count('release')).toBe(0);
  });

  test('R02: a release is never followed by a renewal, and one under way changes nothing', async () => {
    stage.store.always.renew = answeredAfter(1_000);
    const lease = await stage.locker.acquire('k');
    while (stage.store.count('renew') === 0) await stage.clock.advance(100);
    expect(await lease.release()).toEqual({ released: true });
    await stage.clock.advance(60_000);
    expect([stage.store.count('renew'), stage.store.count('release')]).toEqual([1, 1]);
    expect(lease.state).toBe('released');
    expect(await stage.freeToken('k')).toBeDefined();
  });

  test('F06: releasing twice, at once or after a loss, asks the store once and answers the same', async () => {
    const lease = await stage.locker.acquire('k');
    const answers = await Promise.all([lease.release(), lease.release()]);
    expect([...answers, await lease.release()]).toEqual([{ released: true }, { released: true }, { released: true }]);
    expect(stage.store.count('release')).toBe(1);

    const lost = await stage.locker.acquire('k');
    stage.store.always.renew = blackhole;
    await stage.clock.advance(LEASE.safe);
    expect(await lost.release()).toEqual({ released: false, reason: 'expired' });
    expect(await lost.release()).toEqual({ released: false, reason: 'expired' });
    expect(stage.store.count('release')).toBe(1);
  });

  test('F53: the release of what somebody has deleted says that it was no longer ours', async () => {
    const lease = await stage.locker.acquire('k');
    await stage.real.abandon('k', stage.store.calls[0]!.owner!);
    expect(await lease.release()).toEqual({ released: false, reason: 'taken' });
  });

  test('a released lease says so, and is not called lost', async () => {
    const lease = await stage.locker.acquire('k');
    await lease.release();
    const assertHeld = () => lease.assertHeld();
    expect(assertHeld).toThrow(expect.objectContaining({ code: 'LOCK_USAGE', key: 'k', backend: 'memory' }));
    expect(assertHeld).toThrow('released already. Do the work before the release.');
    expect([lease.state, lease.remainingMs, lease.signal.aborted]).toEqual(['released', 0, false]);
    await stage.clock.advance(60_000);
    expect([lease.state, lease.signal.aborted]).toEqual(['released', false]);
  });

  test('a store that no longer knows us is believed at once', async () => {
    const lease = await stage.locker.acquire('k');
    stage.clock.jumpWall(3_600_000);
    stage.store.next.renew = [async () => false as never];
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    await stage.settle();
    expect(lease.signal.reason).toMatchObject({ reason: 'taken' });
    expect(() => {
      lease.assertHeld();
    }).toThrow(expect.objectContaining({ reason: 'taken' }));
    expect(await lease.release()).toEqual({ released: false, reason: 'taken' });
  });

  test('R03: whoever listens is told, although others have asked for the signal since', async () => {
    const lease = await stage.locker.acquire('k');
    stage.store.always.renew = blackhole;
    let told = 0;
    lease.signal.addEventListener('abort', () => told++);
    expect(lease.signal.aborted).toBe(false);
    await stage.clock.advance(LEASE.ms);
    expect(told).toBe(1);
  });

  test('R03: a loss is told to work in progress through its signal', async () => {
    stage.store.always.renew = replyLost;
    const told = gate();
    const done = watch(
      stage.locker.using('k', async (lease) => {
        lease.signal.addEventListener('abort', told.open);
        await told.opened;
        lease.signal.throwIfAborted();
      }),
    );
    await stage.clock.advance(LEASE.safe);
    expect(isLockError(done.error) && done.error.code).toBe('LOCK_LOST');
  });
});
