import type { CallOptions, Lease } from '../../../lib/core/index.js';
import { delayRequest, blackhole } from '../../support/core/faulty-backend.js';
import { gate, LEASE, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';
import { prepareSettings, runWithSettings } from '../../../lib/core/prepared-calls.js';

describe('local handover', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  /** Starts `count` concurrent callers that each hold the key for `holdMs`. Returns their tokens in grant order. */
  async function runCallers(count: number, options: CallOptions = {}, holdMs = 0): Promise<bigint[]> {
    const tokens: bigint[] = [];
    const work = async (lease: Lease): Promise<void> => {
      tokens.push(lease.token);
      if (holdMs > 0) await new Promise<void>((resolve) => fixture.clock.setTimer(resolve, holdMs));
    };
    const all = watch(Promise.all(Array.from({ length: count }, () => fixture.locker.using('k', options, work))));
    await fixture.clock.advance(count * holdMs + 10);
    expect(all.state).toBe('done');
    return tokens;
  }

  function isIncreasing(tokens: readonly bigint[]): boolean {
    return tokens.every((token, i) => i === 0 || token > tokens[i - 1]!);
  }

  test('passes a hold between callers without backend requests, and increments the token each turn', async () => {
    const tokens = await runCallers(64);
    expect(fixture.backend.calls.map((call) => call.operation)).toEqual(['acquire', 'release']);
    expect(tokens.map((token) => token - tokens[0]!)).toEqual(Array.from({ length: 64 }, (_, i) => BigInt(i)));
  });

  test('stops after `handOver.turns` turns', async () => {
    const tokens = await runCallers(10, { handOver: { turns: 4 } });
    expect(fixture.backend.count('acquire')).toBe(3);
    expect(isIncreasing(tokens)).toBe(true);
  });

  test('stops after `handOver.time`', async () => {
    const tokens = await runCallers(9, { handOver: { time: 25 } }, 10);
    // Turns begin at 0, 10 and 20 ms; the fourth would begin at 30.
    expect(fixture.backend.count('acquire')).toBe(3);
    expect(isIncreasing(tokens)).toBe(true);
  });

  test('is skipped for a caller with `handOver: false`, even if the previous holder allows it', async () => {
    const tokens = await runCallers(5, { handOver: false });
    expect(fixture.backend.count('acquire')).toBe(5);
    expect(isIncreasing(tokens)).toBe(true);
    const first = await fixture.locker.acquire('k');
    const second = fixture.locker.acquire('k', { handOver: false });
    await first.release();
    await (await second).release();
    expect(fixture.backend.count('acquire')).toBe(7);
  });

  describe('to a call of a method with `batch`', () => {
    const batch = { rollbackChecks: [], onQueued: () => undefined };

    /** Runs two calls in a row. Returns whether the second one got the key without a release in between. */
    async function isHandedOver({ isContended = true, isLate = true, hasBatch = true }): Promise<boolean> {
      const { clock, locker, backend } = fixture;
      const settings = hasBatch ? { ...prepareSettings(locker), batch } : prepareSettings(locker);
      const rival = isContended ? await fixture.createLocker().acquire('k') : undefined;
      const [firstRun, firstEnd] = [gate(), gate()];
      const first = runWithSettings(locker, 'k', settings, () => {
        firstRun.open();
        return firstEnd.opened;
      });
      const callSecond = () => runWithSettings(locker, 'k', settings, () => backend.count('release') === 0);
      const early = isLate ? undefined : callSecond();
      await clock.advance(1);
      await rival?.release();
      const running = watch(firstRun.opened);
      while (running.state !== 'done') await clock.advance(1);
      await clock.advance(1);
      const second = early ?? callSecond();
      firstEnd.open();
      await first;
      return (await second) as boolean;
    }

    test.each([
      ['is skipped if it arrived during the turn, and another process had the key before', {}, false],
      ['happens if it was waiting before the turn', { isLate: false }, true],
      ['happens if the key was free', { isContended: false }, true],
      ['is the only one that is skipped for a late arrival', { hasBatch: false }, true],
    ])('%s', async (_, conditions, expected) => {
      expect(await isHandedOver(conditions)).toBe(expected);
    });
  });

  test('stops when less than half of the lease is left', async () => {
    for (const [heldMs, acquires] of [
      [4_900, 1],
      [4_901, 2],
    ] as const) {
      fixture = new Fixture({ handOver: { time: '1h' } });
      fixture.backend.always.renew = blackhole;
      const first = await fixture.locker.acquire('k');
      const second = watch(fixture.locker.acquire('k'));
      fixture.clock.block(heldMs);
      await first.release();
      await fixture.clock.advance(5);
      expect(second.value?.remainingMs).toBe(LEASE.safe - 5 - (acquires === 1 ? heldMs : 0));
      expect(fixture.backend.count('acquire')).toBe(acquires);
    }
  });

  test('is skipped for a caller that requests a different lease length', async () => {
    const first = await fixture.locker.acquire('k');
    const second = fixture.locker.acquire('k', { lease: '2s' });
    await first.release();
    expect((await second).remainingMs).toBe(2_000 - 20 - 200);
    expect(fixture.backend.count('acquire')).toBe(2);
  });

  test('is skipped after a sleep that the hold may not have survived, even if `maxHold` ends the turn first', async () => {
    for (const asleepMs of [2_000, 3_600_000]) {
      fixture = new Fixture();
      await fixture.locker.acquire('k', { maxHold: 20 });
      const next = watch(fixture.locker.acquire('k'));
      fixture.clock.sleep(asleepMs);
      await fixture.clock.advance(20);
      expect(next.state).toBe('done');
      expect(fixture.backend.count('acquire')).toBe(2);
    }
  });

  test('stops after `handOver.turns` even if the backend grants more tokens', async () => {
    const { acquire } = fixture.backend;
    fixture.backend.acquire = async (request) => await acquire.call(fixture.backend, { ...request, turns: 100 });
    await runCallers(5, { handOver: { turns: 2 } });
    expect(fixture.backend.count('acquire')).toBe(3);
  });

  test('a caller that arrives during a release sends its acquire request after the release completes', async () => {
    fixture.backend.next.release = [delayRequest(100)];
    const first = await fixture.locker.acquire('k');
    void first.release();
    const second = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(99);
    expect([second.state, fixture.backend.count('acquire')]).toEqual(['pending', 1]);
    await fixture.clock.advance(1);
    expect([second.state, fixture.backend.count('acquire')]).toEqual(['done', 2]);
  });

  test('stops earlier if the backend has a lower `maxTurns`', async () => {
    Object.assign(fixture.backend, { maxTurns: 1 });
    await runCallers(3);
    expect(fixture.backend.count('acquire')).toBe(3);
  });

  test('a repeated release of an earlier turn does not affect the current turn', async () => {
    const first = await fixture.locker.acquire('k');
    const waiting = fixture.locker.acquire('k');
    await first.release();
    const second = await waiting;
    expect(await first.release()).toEqual({ released: true });
    await fixture.settle();
    expect(fixture.backend.count('release')).toBe(0);
    second.assertHeld();
    expect(await fixture.createLocker().tryAcquire('k')).toBeUndefined();
    expect(first.state).toBe('released');
    expect(second.token).toBe(first.token + 1n);
  });

  test('a loss affects the current turn, but not earlier turns', async () => {
    const first = await fixture.locker.acquire('k');
    const waiting = fixture.locker.acquire('k');
    await first.release();
    const second = await waiting;
    fixture.backend.always.renew = blackhole;
    await fixture.clock.advance(LEASE.ms);
    expect([first.state, first.signal.aborted]).toEqual(['released', false]);
    expect([second.state, second.signal.aborted]).toEqual(['lost', true]);
  });

  test('a lost turn unblocks the local queue immediately, before its callback settles', async () => {
    const forever = gate();
    const stuck = watch(fixture.locker.using('k', () => forever.opened));
    const next = watch(fixture.locker.acquire('k'));
    fixture.backend.always.renew = blackhole;
    await fixture.clock.advance(LEASE.ms + 10);
    expect(next.value?.state).toBe('held');
    expect(stuck.state).toBe('pending');
    forever.open();
    await fixture.settle();
    expect(stuck.error).toMatchObject({ code: 'LOCK_LOST', completed: true });
    next.value!.assertHeld();
  });

  test('F65: maxHold ends a turn that is never released, and hands the hold to the next caller', async () => {
    const stuck = await fixture.locker.acquire('k', { maxHold: '20ms' });
    const next = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(20);
    expect(stuck.signal.reason).toMatchObject({ reason: 'maxHold' });
    expect(next.value?.token).toBe(stuck.token + 1n);
    expect(fixture.backend.count('acquire')).toBe(1);
    expect(await stuck.release()).toEqual({ released: false, reason: 'maxHold' });
    next.value!.assertHeld();
  });

  test('maxHold leaves no timer behind', async () => {
    await fixture.locker.using('k', { maxHold: '1h' }, () => undefined);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('F65: maxHold counts from the start of each turn, and renewal stops when it expires', async () => {
    const first = await fixture.locker.acquire('k', { maxHold: '20ms' });
    const waiting = fixture.locker.acquire('k', { maxHold: '20ms' });
    await fixture.clock.advance(15);
    await first.release();
    const second = await waiting;
    await fixture.clock.advance(19);
    expect(second.state).toBe('held');
    await fixture.clock.advance(1);
    expect(second.state).toBe('lost');
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    expect(fixture.backend.count('renew')).toBe(0);
  });

  test('minHold counts from the grant, and keeps the key locked after the callback returns', async () => {
    const done = watch(fixture.locker.using('k', { minHold: '1m' }, () => 'ticked'));
    await fixture.clock.advance(10);
    expect(done.value).toBe('ticked');
    expect(await fixture.locker.tryAcquire('k')).toBeUndefined();
    const waiting = watch(fixture.createLocker().acquire('k', { wait: '2m' }));
    await fixture.clock.advance(59_989);
    expect(await fixture.locker.tryAcquire('k')).toBeUndefined();
    expect(waiting.state).toBe('pending');
    await fixture.clock.advance(20);
    expect(waiting.state).toBe('done');
  });

  test('minHold also delays local waiters, but not if the lease was already held for longer', async () => {
    const lease = await fixture.locker.acquire('k', { minHold: 20 });
    const next = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(5);
    await lease.release();
    await fixture.clock.advance(14);
    expect(next.state).toBe('pending');
    await fixture.clock.advance(3);
    expect(next.state).toBe('done');
    await next.value!.release();

    const long = await fixture.locker.acquire('k', { minHold: 20 });
    const after = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(21);
    await long.release();
    await fixture.settle();
    expect(after.state).toBe('done');
  });
});
