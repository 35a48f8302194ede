import { once } from 'node:events';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { type Lease, Locker, LockLostError, type UsingOptions } from '../../../lib/core/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { delayReply, blackhole, fails, FaultyBackend } from '../../support/core/faulty-backend.js';
import { LEASE, Fixture, watch } from '../../support/core/fixture.js';

const HOUR = 3_600_000;

describe('wall clock jumps and machine sleep', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('F08: a forward jump causes one extra renewal and no loss', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.next.renew = [delayReply(200)];
    await fixture.clock.advance(1_000);
    fixture.clock.jumpWall(HOUR);
    const assertHeld = (): void => {
      lease.assertHeld();
    };
    expect(assertHeld).toThrow(expect.objectContaining({ code: 'LOCK_LOST', reason: 'expired' }));
    expect(lease.state).toBe('suspect');
    expect(lease.signal.aborted).toBe(false);
    await fixture.clock.advance(199);
    expect(assertHeld).toThrow(LockLostError);
    await fixture.clock.advance(1);
    assertHeld();
    expect(lease.state).toBe('held');
    expect(fixture.backend.count('renew')).toBe(1);
    await fixture.clock.advance((LEASE.ms / 3) * 0.9 - 201);
    expect(fixture.backend.count('renew')).toBe(1);
    expect(await lease.release()).toEqual({ released: true });
  });

  test('F08: a renewal that was in flight during a jump does not confirm the lease, so another is sent', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.always.renew = delayReply(500);
    while (fixture.backend.count('renew') === 0) await fixture.clock.advance(10);
    await fixture.clock.advance(100);
    fixture.clock.jumpWall(HOUR);
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    await fixture.clock.advance(450);
    expect(lease.state).toBe('suspect');
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    await fixture.clock.advance(100);
    lease.assertHeld();
    expect(lease.state).toBe('held');
    expect(fixture.backend.count('renew')).toBe(2);
  });

  test('F08: a 1 h forward jump renews each of 100 leases once and loses none', async () => {
    const leases = await Promise.all(Array.from({ length: 100 }, (_, i) => fixture.locker.acquire(String(i))));
    fixture.clock.jumpWall(HOUR);
    for (const lease of leases) expect(() => lease.assertHeld()).toThrow();
    await fixture.settle();
    for (const lease of leases) lease.assertHeld();
    expect(fixture.backend.count('renew')).toBe(100);
    expect(leases.every((lease) => lease.state === 'held')).toBe(true);
  });

  test('F08: a backward jump has no effect', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.jumpWall(-HOUR);
    lease.assertHeld();
    await fixture.clock.advance(60_000);
    expect(lease.state).toBe('held');
  });

  test('a jump within the safety margin does not make the lease suspect', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.jumpWall(LEASE.margin);
    lease.assertHeld();
    expect(lease.state).toBe('held');
    expect(fixture.backend.count('renew')).toBe(0);
  });

  test('F09: after sleeping past its lease, a holder learns from the backend that the key was taken', async () => {
    const memory = new MemoryBackend(fixture.clock);
    const sleepingClock = new FakeClock();
    const mine = new Locker(new FaultyBackend(sleepingClock, memory), { clock: sleepingClock });
    const lease = await mine.acquire('k');
    sleepingClock.sleep(60_000);
    fixture.clock.block(60_000);
    const next = await new Locker(new FaultyBackend(fixture.clock, memory), { clock: fixture.clock }).acquire('k');
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    await fixture.settle();
    expect(lease.signal.reason).toMatchObject({ reason: 'taken' });
    expect(next.token).toBeGreaterThan(lease.token);
    expect(await mine.tryAcquire('k')).toBeUndefined();
  });

  describe.each<[string, UsingOptions]>([
    ['an exclusive lock', {}],
    ['awaitRelease: false', { awaitRelease: false }],
    ['one of two shared holders', { mode: 'shared' }],
  ])('F09: the wall clock is past the deadline when the callback ends, with %s', (_, options) => {
    async function use(): Promise<unknown> {
      if (options.mode) await fixture.locker.acquire('k', { mode: options.mode });
      return await fixture.locker.using(
        'k',
        { ...options, onBusy: 'throw' },
        () => (fixture.clock.jumpWall(HOUR), 'done'),
      );
    }

    test('using() rejects if the backend cannot confirm the lease', async () => {
      fixture.backend.always.renew = fails(new Error('no network yet'));
      await expect(use()).rejects.toMatchObject({ code: 'LOCK_LOST', reason: 'expired', completed: true });
    });

    test('using() resolves if the backend confirms the lease', async () => {
      await expect(use()).resolves.toBe('done');
    });
  });

  test('F09: discards a grant that expired during a sleep while its reply was in flight', async () => {
    const sleepingClock = new FakeClock();
    const backend = new FaultyBackend(sleepingClock, new MemoryBackend(fixture.clock));
    backend.next.acquire = [delayReply(200)];
    const mine = watch(new Locker(backend, { clock: sleepingClock }).acquire('k', { wait: '1m' }));
    await sleepingClock.advance(100);
    sleepingClock.sleep(60_000);
    fixture.clock.block(60_000);
    const other = new Locker(new FaultyBackend(fixture.clock, backend.real), { clock: fixture.clock });
    const theirs = await other.acquire('k');
    await sleepingClock.advance(100);
    expect(mine.state).toBe('pending');
    theirs.assertHeld();
    await theirs.release();
    await sleepingClock.advance(1_000);
    expect(mine.value?.token).toBeGreaterThan(theirs.token);
    mine.value?.assertHeld();
  });

  test('F09: after a short sleep, the lease stays usable while it is verified', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.sleep(2_000);
    lease.assertHeld();
    expect(lease.state).toBe('suspect');
    await fixture.settle();
    expect(lease.state).toBe('held');
    expect(fixture.backend.count('renew')).toBe(1);
  });

  test('F09: the lease stays usable until a sleep reaches the safety margin', async () => {
    for (const [asleepMs, isHeld] of [
      [LEASE.safe - 1, true],
      [LEASE.safe, false],
    ] as const) {
      fixture = new Fixture();
      const lease = await fixture.locker.acquire('k');
      fixture.clock.sleep(asleepMs);
      const assertHeld = () => lease.assertHeld();
      if (isHeld) expect(assertHeld).not.toThrow();
      else expect(assertHeld).toThrow(LockLostError);
    }
  });

  test.each([
    [LEASE.margin, LEASE.safe, 'held'],
    [2_000, LEASE.safe - 2_000, 'suspect'],
    [LEASE.safe - 1, 1, 'suspect'],
    [LEASE.safe, 0, 'suspect'],
    [60_000, 0, 'suspect'],
  ])('F09: after a sleep of %i ms, a lease has %i ms left and is %s', async (asleepMs, remainingMs, state) => {
    const { locker, clock } = fixture;
    const read = (lease: Lease) => [lease.remainingMs, lease.state, lease.toJSON().state];
    await locker.using('k', { onLost: 'return' }, (outer) =>
      locker.using('k', { onLost: 'return' }, (reentrant) => {
        clock.sleep(asleepMs);
        expect(read(outer)).toEqual([remainingMs, state, state]);
        expect(read(reentrant)).toEqual([remainingMs, state, state]);
      }),
    );
  });

  test('F08: after a forward jump, the next renewal restores `remainingMs` and `state`', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.clock.jumpWall(HOUR);
    expect([lease.remainingMs, lease.state]).toEqual([0, 'suspect']);
    await fixture.clock.advance(LEASE.ms / 2);
    expect(lease.remainingMs).toBeGreaterThan(LEASE.ms / 2);
    expect(lease.state).toBe('held');
  });

  test('F09: a callback does not start on a lease that was granted just before a sleep', async () => {
    const { locker, clock } = fixture;
    const sleeping = locker.using('a', { onLost: 'return' }, () => clock.sleep(60_000));
    const working = locker.using('b', { wait: 0 }, (lease) => {
      lease.assertHeld();
      return lease.remainingMs;
    });
    expect(await working).toBe(LEASE.safe);
    await sleeping;
  });

  test('F09: a leader does not report that it leads after sleeping past its lease', async () => {
    const { locker, clock } = fixture;
    const leading = locker.lead('k', ({ signal }) => once(signal, 'abort'));
    await fixture.settle();
    expect(locker.leads('k')).toBe(true);
    clock.sleep(60_000);
    expect(locker.leads('k')).toBe(false);
    await Promise.all([locker.close(), leading]);
  });

  test('retries a verification that times out, like any other renewal', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.next.renew = [blackhole];
    fixture.clock.jumpWall(HOUR);
    expect(() => {
      lease.assertHeld();
    }).toThrow(LockLostError);
    await fixture.clock.advance(LEASE.ms / 6 + LEASE.ms / 30);
    expect(fixture.backend.count('renew')).toBe(2);
    lease.assertHeld();
  });

  test('a hold is handed over after a jump only when the backend has confirmed it', async () => {
    const { locker, clock, backend } = fixture;
    const first = await locker.acquire('k');
    const second = watch(locker.acquire('k'));
    backend.always.renew = delayReply(10);
    clock.jumpWall(HOUR);
    void first.release();
    await clock.advance(9);
    expect(second.state).toBe('pending');
    await clock.advance(1);
    expect(second.value?.state).toBe('held');
  });
});
