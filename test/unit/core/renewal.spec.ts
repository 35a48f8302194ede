import { renewTimeoutMs } from '../../../lib/core/contract/deadline.js';
import { LockBackendError } from '../../../lib/core/index.js';
import { delayReply, appliedButFails, blackhole, type Fault, fails } from '../../support/core/faulty-backend.js';
import { LEASE, listenForWarnings, NO_LEAKS, Fixture } from '../../support/core/fixture.js';

/** The longest renewal interval: a third of the lease, plus 10 % jitter, rounded up to the next timer grid point. */
const LATEST_RENEWAL_MS = (LEASE.ms / 3) * 1.1 + LEASE.ms / 250;

describe('renewal', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  const getRenewalTimes = (): number[] => fixture.backend.calls.filter((c) => c.operation === 'renew').map((c) => c.at);

  test('happens every third of the lease, with jitter, while the lease is held', async () => {
    const lease = await fixture.locker.acquire('k');
    await fixture.clock.advance(10 * LEASE.ms);
    expect(lease.state).toBe('held');
    const intervals = getRenewalTimes().map((at, i, all) => at - (all[i - 1] ?? 0));
    expect(Math.min(...intervals)).toBeGreaterThanOrEqual((LEASE.ms / 3) * 0.9);
    expect(Math.max(...intervals)).toBeLessThanOrEqual(LATEST_RENEWAL_MS);
    expect(new Set(intervals).size).toBeGreaterThan(5);
  });

  test('is scheduled from the request that was granted, not from its retry', async () => {
    const connectionError = new LockBackendError('connection lost', { outcome: 'unknown', transient: true });
    // The first request is granted but its reply is lost. The retry delay is jittered, so run several rounds.
    for (let round = 0; round < 20; round++) {
      fixture.backend.next.acquire = [appliedButFails(connectionError)];
      const granting = fixture.locker.acquire('k', { lease: 150 });
      await fixture.clock.advance(75);
      const lease = await granting;
      await fixture.clock.advance(300);
      expect(lease.state).toBe('held');
      await lease.release();
    }
  });

  test('is retried after a failure, and the lease goes from suspect back to held', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.next.renew = [fails(new Error('connection lost')), fails(new Error('connection lost'))];
    await fixture.clock.advance(LATEST_RENEWAL_MS);
    expect(lease.state).toBe('suspect');
    lease.assertHeld();
    await fixture.clock.advance(LEASE.ms / 10 + 5);
    expect(lease.state).toBe('held');
    await fixture.clock.advance(5 * LEASE.ms);
    expect(lease.state).toBe('held');
  });

  test('times out after a sixth of the lease and is retried', async () => {
    const lease = await fixture.locker.acquire('k');
    fixture.backend.next.renew = [blackhole];
    await fixture.clock.advance(LATEST_RENEWAL_MS + renewTimeoutMs(LEASE.ms) + LEASE.ms / 30 + 10);
    expect(getRenewalTimes()).toHaveLength(2);
    expect(getRenewalTimes()[1]! - getRenewalTimes()[0]!).toBeGreaterThanOrEqual(renewTimeoutMs(LEASE.ms));
    expect(lease.state).toBe('held');
  });

  test('a late failure of a timed-out renewal does not affect the next renewal', async () => {
    const lease = await fixture.locker.acquire('k');
    const failsAfter: Fault = async (_, clock) => {
      await new Promise<void>((resolve) => clock.setTimer(resolve, 2_200));
      throw new Error('connection lost');
    };
    fixture.backend.next.renew = [failsAfter];
    fixture.backend.always.renew = delayReply(1_000);
    while (getRenewalTimes().length === 0) await fixture.clock.advance(5);
    await fixture.clock.advance(2_995);
    expect(getRenewalTimes()).toHaveLength(2);
    await fixture.clock.advance(20);
    expect(lease.state).toBe('held');
    expect(getRenewalTimes()).toHaveLength(2);
  });

  test('is attempted at least three times before the lease is lost, whether it hangs or fails', async () => {
    for (const fault of [blackhole, fails(new Error('down'))]) {
      fixture = new Fixture();
      fixture.backend.always.renew = fault;
      await fixture.locker.acquire('k');
      await fixture.clock.advance(60_000);
      expect(getRenewalTimes().length).toBeGreaterThanOrEqual(3);
      expect(getRenewalTimes().length).toBeLessThanOrEqual(8);
      expect(Math.max(...getRenewalTimes())).toBeLessThan(LEASE.safe);
    }
  });

  test.each([0, 100, 200, 500, 950, 1_500])(
    'outlasts an outage of 3 s in which each attempt fails after %i ms',
    async (failureMs) => {
      const failsSlowly: Fault = async (_, clock) => {
        await new Promise<void>((resolve) => clock.setTimer(resolve, failureMs));
        throw new Error('connection lost');
      };
      // The first renewal is jittered, so run several rounds.
      for (let round = 0; round < 20; round++) {
        fixture = new Fixture();
        const lease = await fixture.locker.acquire('k');
        fixture.backend.always.renew = failsSlowly;
        while (getRenewalTimes().length === 0) await fixture.clock.advance(40);
        await fixture.clock.advance(3_000);

        fixture.backend.always.renew = delayReply(500);
        await fixture.clock.advance(LEASE.ms);
        expect(lease.state).toBe('held');
      }
    },
  );

  test('a renewal that rejects or throws causes no warning or unhandled rejection', async () => {
    const warnings = listenForWarnings();
    fixture.backend.next.renew = [
      fails(new Error('connection lost')),
      () => Promise.reject(new Error('connection lost')),
      () => {
        throw 'not even an Error';
      },
    ];
    const lease = await fixture.locker.acquire('k');
    await fixture.clock.advance(LEASE.ms * 3);
    expect(lease.state).toBe('held');
    fixture.backend.always.renew = fails(undefined);
    await fixture.clock.advance(LEASE.ms * 3);
    expect(lease.state).toBe('lost');
    warnings.stop();
    expect(warnings.seen).toEqual([]);
    await lease.release();
    expect(await fixture.probeToken('k')).toBeDefined();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('uses one timer for all holds, and none when nothing is held', async () => {
    const leases = await Promise.all(Array.from({ length: 500 }, (_, i) => fixture.locker.acquire(`k${String(i)}`)));
    expect(fixture.clock.pendingTimers).toBe(1);
    await fixture.clock.advance(3 * LEASE.ms);
    expect(leases.every((lease) => lease.state === 'held')).toBe(true);
    expect(fixture.clock.pendingTimers).toBe(1);
    await Promise.all(leases.map((lease) => lease.release()));
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });
});
