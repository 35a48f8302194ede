import { LockBackendError } from '../../../lib/core/index.js';
import {
  delayReply,
  appliedButFails,
  delayRequest,
  blackhole,
  fails,
  replyLost,
} from '../../support/core/faulty-backend.js';
import { failure, LEASE, listenForWarnings, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';

const createConnectionError = (): LockBackendError =>
  new LockBackendError('connection lost', { outcome: 'unknown', transient: true });

describe('requests with an unknown outcome', () => {
  let fixture: Fixture;
  let warnings: ReturnType<typeof listenForWarnings>;
  beforeEach(() => {
    fixture = new Fixture();
    warnings = listenForWarnings();
  });
  afterEach(() => {
    warnings.stop();
    expect(warnings.seen).toEqual([]);
  });

  test('F21: an acquire without a reply fails with outcome unknown after the request timeout', async () => {
    fixture.backend.always.acquire = blackhole;
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(2_000);
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('F22: abandons an acquire that was executed but whose reply was lost', async () => {
    fixture.backend.next.acquire = [replyLost];
    const waiting = watch(fixture.locker.tryAcquire('k'));
    await fixture.settle();
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(2_000);
    expect(waiting.state).toBe('failed');
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('F22: keeps retrying the abandon during a long backend outage', async () => {
    fixture.backend.next.acquire = [replyLost];
    fixture.backend.always.abandon = fails(createConnectionError());
    const waiting = watch(fixture.locker.tryAcquire('k', { lease: '1h' }));
    await fixture.clock.advance(60_000);
    expect(waiting.state).toBe('failed');
    // The abandon is retried, but with backoff.
    expect(fixture.backend.count('abandon')).toBeGreaterThan(10);
    expect(fixture.backend.count('abandon')).toBeLessThan(30);
    expect(await fixture.probeToken('k')).toBeUndefined();
    delete fixture.backend.always.abandon;
    await fixture.clock.advance(5_000);
    expect(await fixture.probeToken('k')).toBeDefined();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('retries the abandon until the lease has expired, and once more on shutdown', async () => {
    fixture.backend.always.acquire = replyLost;
    fixture.backend.always.abandon = fails(createConnectionError());
    const ended = watch(fixture.locker.tryAcquire('short', { lease: '3s' }));
    await fixture.clock.advance(10_000);
    expect(ended.state).toBe('failed');
    const attempts = fixture.backend.count('abandon');
    await fixture.clock.advance(60_000);
    expect(fixture.backend.count('abandon')).toBe(attempts);
    const open = watch(fixture.locker.tryAcquire('long', { lease: '1h' }));
    await fixture.clock.advance(60_000);
    expect(open.state).toBe('failed');
    delete fixture.backend.always.abandon;
    const closed = watch(fixture.locker.close());
    await fixture.settle();
    expect(await fixture.probeToken('long')).toBeDefined();
    // close() waits for the unanswered acquire until the request timeout.
    await fixture.clock.advance(2_000);
    expect(closed.state).toBe('done');
  });

  test('F23: a retry after a lost reply gets the same grant, not a second one', async () => {
    fixture.backend.next.acquire = [appliedButFails(createConnectionError())];
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(100);
    const [first, second] = fixture.backend.calls.filter((call) => call.operation === 'acquire');
    expect(second?.owner).toBe(first?.owner);
    const lease = waiting.value!;
    lease.assertHeld();
    // The token is the backend's time of the first attempt, in µs.
    expect(lease.token).toBe(BigInt(Date.UTC(2030, 0, 1)) * 1_000n);
  });

  test('abandons an acquire with an unknown outcome when the last waiter aborts', async () => {
    fixture.backend.always.acquire = appliedButFails(createConnectionError());
    const controller = new AbortController();
    const waiting = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    await fixture.clock.advance(10);
    controller.abort();
    await fixture.clock.advance(10);
    expect(waiting.state).toBe('failed');
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('releases a grant that arrives after the request timeout', async () => {
    fixture.backend.next.acquire = [delayRequest(3_000)];
    const waiting = watch(fixture.locker.acquire('k', { lease: '1m' }));
    await fixture.clock.advance(2_000);
    expect(waiting.state).toBe('failed');
    await fixture.clock.advance(1_000);
    expect(fixture.backend.count('release')).toBe(1);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('uses a new owner for each hold', async () => {
    for (let i = 0; i < 3; i++) await fixture.locker.using('k', () => undefined);
    const owners = fixture.backend.calls.filter((call) => call.operation === 'acquire').map((call) => call.owner);
    expect(new Set(owners).size).toBe(3);
  });

  test('F24: returns the result and frees the key when the reply to a release is lost', async () => {
    fixture.backend.next.release = [replyLost];
    const done = watch(fixture.locker.using('k', () => 'sold'));
    await fixture.clock.advance(2_000);
    expect(done.value).toBe('sold');
    await fixture.clock.advance(100);
    expect(fixture.backend.count('release')).toBe(2);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('F24: retries a failed release until the key is free', async () => {
    fixture.backend.next.release = [
      fails(createConnectionError()),
      fails(createConnectionError()),
      fails(createConnectionError()),
    ];
    expect(await fixture.locker.using('k', () => 'sold')).toBe('sold');
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(50 + 100 + 200);
    expect(fixture.backend.count('release')).toBe(4);
    expect(await fixture.probeToken('k')).toBeDefined();
    await fixture.clock.advance(LEASE.ms);
    expect(fixture.backend.count('release')).toBe(4);
  });

  test('F24: a repeated release cannot free the next holder’s key', async () => {
    fixture.backend.next.release = [appliedButFails(createConnectionError()), fails(createConnectionError())];
    await fixture.locker.using('k', () => 'sold');
    const next = await fixture.createLocker().acquire('k');
    await fixture.clock.advance(1_000);
    expect(await fixture.locker.tryAcquire('k')).toBeUndefined();
    next.assertHeld();
  });

  test('a retried release still honours minHold', async () => {
    fixture.backend.next.release = [fails(createConnectionError())];
    await fixture.locker.using('k', { minHold: '5s' }, () => 'ticked');
    await fixture.clock.advance(4_999);
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(2);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('release() rejects on a backend error, but asyncDispose does not', async () => {
    fixture.backend.always.release = fails(new Error('down'));
    const lease = await fixture.locker.acquire('k');
    expect(await failure(lease.release())).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    const other = await fixture.locker.acquire('other');
    await other[Symbol.asyncDispose]();
    await fixture.clock.advance(60_000);
    expect(fixture.clock.pendingTimers).toBe(0);
  });

  test("F05: rethrows the callback's error unchanged, even if the release fails", async () => {
    const callbackError = new Error('no such order');
    for (const fault of [undefined, fails(new Error('down')), blackhole, fails(undefined)]) {
      fixture.backend.next.release = [fault];
      const done = watch(
        fixture.locker.using('k', () => {
          throw callbackError;
        }),
      );
      await fixture.clock.advance(2_000);
      expect(done.error).toBe(callbackError);
      await fixture.clock.advance(30_000);
    }
  });

  test("F05: the callback's error takes precedence over a loss", async () => {
    const callbackError = new Error('no such order');
    const error = await failure(
      fixture.locker.using('k', () => {
        fixture.clock.block(LEASE.ms);
        throw callbackError;
      }),
    );
    expect(error).toBe(callbackError);
  });

  test("`onLost: 'return'` returns the result although the lease was lost", async () => {
    const result = await fixture.locker.using('k', { onLost: 'return' }, () => (fixture.clock.block(LEASE.ms), 'sold'));
    expect(result).toBe('sold');
  });

  test('a backend that throws or returns an invalid reply fails only that call', async () => {
    const faults = [fails(new Error('boom')), fails('boom'), async () => undefined as never, async () => 7 as never];
    for (const fault of faults) {
      fixture.backend.next.acquire = [fault];
      expect(await failure(fixture.locker.acquire('k'))).toBeInstanceOf(Error);
    }
    await fixture.locker.using('k', () => undefined);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('an abandon that fails or hangs causes no warning and no leak', async () => {
    for (const fault of [fails(new Error('down')), blackhole]) {
      fixture.backend.next.acquire = [fails(new Error('boom'))];
      fixture.backend.next.abandon = [fault];
      await failure(fixture.locker.acquire('k'));
      await fixture.clock.advance(5_000);
    }
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('keeps a lease for ten minutes when renewal replies arrive just within the timeout', async () => {
    fixture.backend.always.renew = delayReply(LEASE.ms / 6 - 50);
    const lease = await fixture.locker.acquire('k');
    await fixture.clock.advance(600_000);
    expect(lease.state).toBe('held');
  });

  test('an abandon never removes the hold of another owner', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    fixture.backend.next.acquire = [fails(new Error('boom'))];
    await failure(fixture.locker.acquire('k'));
    await fixture.settle();
    expect(fixture.backend.count('abandon')).toBe(1);
    theirs.assertHeld();
    expect(await fixture.probeToken('k')).toBeUndefined();
  });
});
