import { LockBackendError, type Locker, LockShutdownError } from '../../../lib/core/index.js';
import { delayRequest, blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure, gate, listenForWarnings, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';

describe('shutdown', () => {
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

  test('F10: rejects waiters and new callers immediately, and lets holders finish and release', async () => {
    const open = gate();
    const work = watch(fixture.locker.using('k', () => open.opened.then(() => 'done')));
    await fixture.settle();
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.createLocker().acquire('theirs');
    const waitingForRemoteHolder = watch(fixture.locker.acquire('theirs'));
    await fixture.settle();
    const closed = watch(fixture.locker.close());
    await fixture.settle();
    expect(waiting.error).toBeInstanceOf(LockShutdownError);
    expect(waitingForRemoteHolder.error).toBeInstanceOf(LockShutdownError);
    expect(await failure(fixture.locker.acquire('new'))).toMatchObject({
      code: 'LOCK_SHUTDOWN',
      key: 'new',
      backend: 'memory',
    });
    expect(await failure(fixture.locker.tryAcquire('new'))).toBeInstanceOf(LockShutdownError);
    expect([work.state, closed.state]).toEqual(['pending', 'pending']);
    await fixture.clock.advance(5_000);
    open.open();
    await fixture.settle();
    expect([work.value, closed.state]).toEqual(['done', 'done']);
    expect(await fixture.probeToken('k')).toBeDefined();
    expect(fixture.backend.calls.at(-1)?.operation).toBe('close');
    expect(fixture.locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('F10: a holder that outlasts the drain loses its lease with reason shutdown, and no timer remains', async () => {
    const forever = gate();
    const reasons: unknown[] = [];
    const work = watch(
      fixture.locker.using('k', async (lease) => {
        lease.signal.addEventListener('abort', () => reasons.push(lease.signal.reason));
        await forever.opened;
      }),
    );
    await fixture.settle();
    const closed = watch(fixture.locker.close({ drain: '3s' }));
    await fixture.clock.advance(2_999);
    expect([reasons.length, closed.state]).toEqual([0, 'pending']);
    await fixture.clock.advance(1);
    expect(reasons).toMatchObject([{ code: 'LOCK_LOST', reason: 'shutdown' }]);
    await fixture.clock.advance(999);
    expect(closed.state).toBe('pending');
    await fixture.clock.advance(1);
    expect(closed.state).toBe('done');
    expect(fixture.clock.pendingTimers).toBe(0);
    expect(await fixture.probeToken('k')).toBeUndefined();
    forever.open();
    await fixture.settle();
    expect(work.error).toMatchObject({ code: 'LOCK_LOST', reason: 'shutdown' });
  });

  const hang = (): Promise<void> => gate().opened;

  test.each<[string, (locker: Locker) => Promise<unknown>]>([
    ['using()', (locker) => locker.using('k', hang)],
    ['using() with several keys', (locker) => locker.using(['j', 'k'], hang)],
    ['a read lock', (locker) => locker.using('k', { mode: 'shared' }, hang)],
    ['a permit', (locker) => locker.using('k', { permits: 2 }, hang)],
    ['acquire()', (locker) => locker.acquire('k')],
    ['once()', (locker) => locker.once('k', { keep: '1h' }, hang)],
    ['a leader', (locker) => locker.lead('k', hang)],
    [
      'a nested call that has outlived its holder',
      (locker) => locker.using('k', () => void watch(locker.using('k', { reentrant: true }, hang))),
    ],
  ])('leaves the key of %s to expire, if its work outlasts the drain', async (_holder, hold) => {
    const locker = fixture.createLocker({ lease: '9s' });
    watch(hold(locker));
    await fixture.settle();

    const closed = watch(locker.close({ drain: '1s' }));
    await fixture.clock.advance(1_000);
    expect(closed.state).toBe('done');

    await fixture.clock.advance(7_500);
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(500);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('frees the key as soon as a holder has stopped on its signal, and not earlier', async () => {
    const step = gate();
    watch(
      fixture.locker.using('k', async ({ signal }) => {
        while (!signal.aborted) await step.opened;
      }),
    );
    await fixture.settle();

    const closed = watch(fixture.locker.close({ drain: '1s' }));
    await fixture.clock.advance(1_200);
    expect(await fixture.probeToken('k')).toBeUndefined();

    step.open();
    await fixture.settle();
    expect(closed.state).toBe('done');
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('frees the first key of a call that still waits for its second', async () => {
    await fixture.createLocker().acquire('b');
    watch(fixture.locker.using(['a', 'b'], hang));
    await fixture.settle();

    watch(fixture.locker.close({ drain: 0 }));
    await fixture.clock.advance(0);

    expect(await fixture.probeToken('a')).toBeDefined();
  });

  test('F10: drains reentrant calls too, and rejects reentrant waiters when the drain ends', async () => {
    const forever = gate();
    const joined: ReturnType<typeof watch>[] = [];
    void fixture.locker
      .using('k', async () => {
        joined.push(watch(fixture.locker.using('k', { reentrant: true }, () => forever.opened)));
        joined.push(watch(fixture.locker.using('k', { reentrant: true }, () => 'second')));
        await forever.opened;
      })
      .catch(() => undefined);
    await fixture.settle();
    const closed = watch(fixture.locker.close({ drain: '1s' }));
    await fixture.clock.advance(1_000);
    expect(closed.state).toBe('done');
    expect(joined.map((call) => call.state)).toEqual(['pending', 'failed']);
    expect(joined[1]?.error).toMatchObject({ code: 'LOCK_LOST', reason: 'shutdown' });
    expect(fixture.locker.counts().waiting).toBe(0);
    expect(fixture.clock.pendingTimers).toBe(0);
    forever.open();
    await fixture.settle();
  });

  test('closes the backend only once, and immediately if no lock is held', async () => {
    expect(fixture.locker.isClosed).toBe(false);
    const closing = [fixture.locker.close(), fixture.locker.close()];
    expect(fixture.locker.isClosed).toBe(true);
    await Promise.all(closing);
    expect(fixture.backend.count('close')).toBe(1);
    expect(fixture.clock.pendingTimers).toBe(0);
  });

  test('closes immediately if there are waiters but no holders', async () => {
    await fixture.createLocker().acquire('theirs');
    const waiting = watch(fixture.locker.acquire('theirs'));
    await fixture.settle();
    const closed = watch(fixture.locker.close());
    await fixture.settle();
    expect([waiting.state, closed.state]).toEqual(['failed', 'done']);
  });

  test('rejects an invalid `drain` and stays open', async () => {
    expect(await failure(fixture.locker.close({ drain: '10' }))).toMatchObject({
      code: 'LOCK_OPTIONS',
      option: 'drain',
    });
    await fixture.locker.using('k', () => undefined);
  });

  test('waits for an unresponsive backend only until its requests time out', async () => {
    const held = await fixture.locker.acquire('held');
    fixture.backend.always.release = blackhole;
    fixture.backend.always.acquire = blackhole;
    fixture.backend.always.close = blackhole;
    const waiting = watch(fixture.locker.acquire('waited'));
    await fixture.settle();
    const closed = watch(fixture.locker.close({ drain: '1s' }));
    await fixture.clock.advance(1_000 + 3 * 2_000);
    expect(closed.state).toBe('failed');
    expect(closed.error).toBeInstanceOf(LockBackendError);
    expect(waiting.error).toBeInstanceOf(LockShutdownError);
    expect(await held.release()).toEqual({ released: false, reason: 'shutdown' });
    await fixture.clock.advance(60_000);
    expect(fixture.clock.pendingTimers).toBe(0);
  });

  test('retries a release with an unknown outcome before closing the backend', async () => {
    const connectionError = new LockBackendError('connection lost', { outcome: 'unknown' });
    fixture.backend.next.release = [fails(connectionError)];
    await fixture.locker.using('k', () => undefined);
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(100);
    expect(closed.state).toBe('done');
    expect(fixture.backend.calls.at(-1)?.operation).toBe('close');
    expect(fixture.clock.pendingTimers).toBe(0);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('does not wait when the last retry of a release fails too', async () => {
    fixture.backend.always.release = fails(new LockBackendError('connection lost', { outcome: 'unknown' }));
    await fixture.locker.using('k', () => undefined);
    const closed = watch(fixture.locker.close());
    await fixture.settle();
    expect([closed.state, fixture.backend.count('release')]).toEqual(['done', 2]);
    expect(fixture.clock.pendingTimers).toBe(0);
  });

  test('releases an in-flight grant before closing the backend', async () => {
    fixture.backend.next.acquire = [delayRequest(500)];
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.settle();
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(100);
    expect([waiting.state, closed.state]).toEqual(['failed', 'pending']);
    await fixture.clock.advance(400);
    expect(closed.state).toBe('done');
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('sends no request to a closed backend, which could reconnect', async () => {
    fixture.backend.next.acquire = [delayRequest(3_000)];
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.settle();
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(10_000);
    expect([waiting.state, closed.state]).toEqual(['failed', 'done']);
    expect(fixture.backend.calls.at(-1)?.operation).toBe('close');
    expect(await failure(fixture.locker.ping())).toMatchObject({ code: 'LOCK_SHUTDOWN', backend: 'memory' });
  });

  test('waits for an in-flight release before closing the backend', async () => {
    fixture.backend.next.release = [delayRequest(500)];
    const lease = await fixture.locker.acquire('k');
    const released = watch(lease.release());
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(499);
    expect([released.state, closed.state, fixture.backend.count('close')]).toEqual(['pending', 'pending', 0]);
    await fixture.clock.advance(1);
    expect([released.state, closed.state]).toEqual(['done', 'done']);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('still times out a ping that is in flight during close()', async () => {
    fixture.backend.always.ping = blackhole;
    const ping = watch(fixture.locker.ping());
    await fixture.locker.close();
    await fixture.clock.advance(2_000);
    expect(ping.error).toBeInstanceOf(LockBackendError);
    expect(fixture.clock.pendingTimers).toBe(0);
  });

  test('quiesce() rejects an invalid duration', () => {
    expect(() => {
      fixture.locker.quiesce('10');
    }).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option: 'wait' }));
  });

  test('quiesce() caps the wait of current and new waiters, and still grants locks', async () => {
    await fixture.createLocker().acquire('k');
    const early = watch(fixture.locker.acquire('k', { wait: '1h' }));
    const short = watch(fixture.locker.acquire('k', { wait: '1s' }));
    await fixture.locker.acquire('mine');
    const waitingForLocalHolder = watch(fixture.locker.acquire('mine', { wait: '1h' }));
    await fixture.clock.advance(500);
    fixture.locker.quiesce('2s');
    const late = watch(fixture.locker.acquire('k', { wait: '1h' }));
    await fixture.clock.advance(550);
    expect([early.state, short.state, late.state]).toEqual(['pending', 'failed', 'pending']);
    await fixture.locker.using('free', () => undefined);
    await fixture.clock.advance(1_500);
    expect(waitingForLocalHolder.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
    expect([early.error, late.error]).toMatchObject([{ code: 'LOCK_TIMEOUT' }, { code: 'LOCK_TIMEOUT' }]);
  });

  test('a timeout names `shutdown.wait` instead of `wait` if quiesce() has shortened the wait', async () => {
    await fixture.createLocker().acquire('k');
    const shortened = watch(fixture.locker.acquire('k', { wait: '1h' }));
    const nearlyOver = watch(fixture.locker.acquire('k', { wait: '3s' }));
    await fixture.clock.advance(2_500);
    fixture.locker.quiesce('2s');
    const short = watch(fixture.locker.acquire('k', { wait: '1s' }));
    const late = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(2_100);
    const shutdownAdvice = { message: expect.stringMatching(/ms\. The process is shutting down, so `shutdown\.wait`/) };
    const usualAdvice = { message: expect.stringMatching(/ms\. Try again later, or increase `wait`\.$/) };
    expect([shortened.error, late.error]).toMatchObject([shutdownAdvice, shutdownAdvice]);
    expect([nearlyOver.error, short.error]).toMatchObject([usualAdvice, usualAdvice]);
  });
});
