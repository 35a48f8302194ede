import { getEventListeners } from 'node:events';
import { Locker } from '../../../lib/core/index.js';
import { delayRequest, delayReply, blackhole, FaultyBackend } from '../../support/core/faulty-backend.js';
import { failure, gate, LEASE, listenForWarnings, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';

describe('waiting', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('a locally held key is busy without a backend request, and waiters are not overtaken', async () => {
    const held = await fixture.locker.acquire('k');
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.settle();
    const { length } = fixture.backend.calls;
    expect(await fixture.locker.tryAcquire('k')).toBeUndefined();
    expect(await failure(fixture.locker.acquire('k', { wait: 0 }))).toMatchObject({ code: 'LOCK_BUSY' });
    expect(fixture.backend.calls).toHaveLength(length);
    await held.release();
    await fixture.settle();
    expect(waiting.state).toBe('done');
  });

  test('a key held by another process is busy after one attempt, with the remaining time from the backend', async () => {
    await fixture.createLocker().acquire('k');
    fixture.clock.block(1_000);
    const error = await failure(fixture.locker.acquire('k', { wait: 0 }));
    expect(error).toMatchObject({ code: 'LOCK_BUSY', remainingMs: 9_000, key: 'k', backend: 'memory' });
    expect(fixture.backend.count('acquire')).toBe(1);
  });

  test('times out after `wait`, with a final attempt at the end', async () => {
    await fixture.createLocker().acquire('k');
    fixture.clock.block(50);
    const waiting = watch(fixture.locker.acquire('k', { wait: '1s' }));
    await fixture.clock.advance(999);
    expect(waiting.state).toBe('pending');
    await fixture.clock.advance(1);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT', waitedMs: 1_000 });
    expect(fixture.backend.calls.findLast((call) => call.operation === 'acquire')?.at).toBe(1_050);
    // At most one timer per Locker remains, and only the holder's entry in the backend.
    expect(fixture.clock.pendingTimers).toBeLessThanOrEqual(2);
    expect(fixture.real.size).toBe(1);
  });

  test('keeps polling the backend for the whole wait', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const waiting = watch(fixture.locker.acquire('k', { wait: '5m' }));
    await fixture.clock.advance(240_000);
    expect(waiting.state).toBe('pending');
    expect(fixture.backend.count('acquire')).toBeGreaterThan(10);
    await theirs.release();
    await fixture.settle();
    expect(waiting.state).toBe('done');
  });

  test('a release in another process wakes the waiter immediately', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(50);
    await theirs.release();
    await fixture.settle();
    expect(waiting.value?.state).toBe('held');
  });

  test('grants the key as soon as the lease of a crashed holder expires, and not before', async () => {
    const crashedBackend = new FaultyBackend(fixture.clock, fixture.real);
    crashedBackend.always.renew = crashedBackend.always.release = blackhole;
    await new Locker(crashedBackend, { clock: fixture.clock }).acquire('k');
    const waiting = watch(fixture.locker.acquire('k', { lease: '24h' }));
    await fixture.clock.advance(LEASE.ms - 1);
    expect(waiting.state).toBe('pending');
    await fixture.clock.advance(3);
    expect(waiting.state).toBe('done');
  });

  test('F07: an aborted waiter is rejected immediately, with the abort reason as the cause', async () => {
    await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const waiting = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    await fixture.clock.advance(100);
    controller.abort('gone');
    await fixture.settle();
    expect(waiting.error).toMatchObject({ code: 'LOCK_ABORTED', cause: 'gone' });
    expect(fixture.locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('F07: an already aborted signal rejects the call without a backend request', async () => {
    const error = await failure(fixture.locker.acquire('k', { signal: AbortSignal.abort('gone') }));
    expect(error).toMatchObject({ code: 'LOCK_ABORTED', cause: 'gone' });
    expect(fixture.backend.calls).toEqual([]);
    await fixture.locker.close();
  });

  test('F07: removes its abort listener from a long-lived signal after the grant', async () => {
    const { signal } = new AbortController();
    const first = await fixture.locker.acquire('k', { signal });
    const second = fixture.locker.acquire('k', { signal });
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    await first.release();
    await (await second).release();
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test('an abort while the grant is in flight releases the key', async () => {
    fixture.backend.next.acquire = [delayReply(100)];
    const controller = new AbortController();
    const waiting = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    await fixture.clock.advance(50);
    controller.abort();
    await fixture.settle();
    expect(waiting.error).toMatchObject({ code: 'LOCK_ABORTED' });
    expect(await fixture.probeToken('k')).toBeUndefined();
    await fixture.clock.advance(50);
    expect(await fixture.probeToken('k')).toBeDefined();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('a wait that expires behind a local holder is a timeout, not a backend error', async () => {
    await fixture.locker.acquire('k', { maxHold: 60 });
    const waiting = watch(fixture.locker.acquire('k', { wait: 11 }));
    // The key is released at 60 ms. The next acquire request is still in flight when the waiter is rejected at 61 ms.
    fixture.backend.next.acquire = [delayRequest(100)];
    await fixture.clock.advance(61);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
  });

  test('an abort just after the grant does not affect the lease', async () => {
    const controller = new AbortController();
    const first = await fixture.locker.acquire('k');
    const waiting = fixture.locker.acquire('k', { signal: controller.signal });
    void first.release();
    controller.abort();
    const lease = await waiting;
    lease.assertHeld();
    await lease.release();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('keeps the same owner in the backend when the first local waiter aborts', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const first = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    const second = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(100);
    controller.abort();
    await fixture.settle();
    await theirs.release();
    await fixture.settle();
    expect([first.state, second.state]).toEqual(['failed', 'done']);
    const owners = fixture.backend.calls.filter((call) => call.operation === 'acquire').map((call) => call.owner);
    expect(new Set(owners).size).toBe(1);
    expect(fixture.backend.count('abandon')).toBe(0);
  });

  test('rejects only the first waiter when its `wait` expires', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const first = watch(fixture.locker.acquire('k', { wait: '1s' }));
    const second = watch(fixture.locker.acquire('k', { wait: '5s' }));
    await fixture.clock.advance(1_001);
    expect([first.state, second.state]).toEqual(['failed', 'pending']);
    await theirs.release();
    await fixture.settle();
    expect(second.state).toBe('done');
  });

  test('enforces `wait` behind a local holder, even after an earlier waiter has aborted', async () => {
    await fixture.locker.acquire('k');
    const controller = new AbortController();
    const first = watch(fixture.locker.acquire('k', { signal: controller.signal, wait: '1s' }));
    const second = watch(fixture.locker.acquire('k', { wait: '1s' }));
    controller.abort();
    await fixture.clock.advance(1_050);
    expect([first.error, second.error]).toMatchObject([{ code: 'LOCK_ABORTED' }, { code: 'LOCK_TIMEOUT' }]);
  });

  test('a new caller takes over the in-flight request of a waiter that has aborted', async () => {
    fixture.backend.next.acquire = [delayRequest(500)];
    const controller = new AbortController();
    const first = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    await fixture.clock.advance(100);
    controller.abort();
    const second = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(400);
    expect([first.state, second.state]).toEqual(['failed', 'done']);
    await second.value!.release();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('the caller that is first when the grant arrives gets the lease length that it requested', async () => {
    fixture.backend.next.acquire = [delayReply(100)];
    const controller = new AbortController();
    const first = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    const second = watch(fixture.locker.acquire('k', { lease: '2s' }));
    await fixture.settle();
    controller.abort();
    await fixture.clock.advance(110);
    expect(first.state).toBe('failed');
    expect(second.value?.remainingMs).toBeLessThanOrEqual(2_000);
    await second.value!.release();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('F60: 1,000 aborted waiters share one acquire loop, leak nothing, and do not delay another process', async () => {
    const warnings = listenForWarnings();
    const theirs = await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const waiters = Array.from({ length: 1_000 }, () =>
      watch(fixture.locker.acquire('k', { signal: controller.signal, wait: '1h' })),
    );
    await fixture.clock.advance(5_000);
    expect(fixture.locker.counts()).toEqual({ held: 0, waiting: 1_000 });
    expect(fixture.backend.count('acquire')).toBeLessThan(10);
    expect(fixture.clock.pendingTimers).toBeLessThanOrEqual(4);
    controller.abort();
    await fixture.settle();
    expect(waiters.every((waiter) => waiter.state === 'failed')).toBe(true);
    const remoteWaiter = watch(fixture.createLocker().acquire('k'));
    await theirs.release();
    await fixture.settle();
    await remoteWaiter.value!.release();
    warnings.stop();
    expect(warnings.seen).toEqual([]);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('F61: locking 10,000 distinct keys in sequence leaks nothing', async () => {
    for (let i = 0; i < 10_000; i++) await fixture.locker.using(`k${String(i)}`, () => undefined);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    await fixture.locker.close();
  });

  test('a timeout on a locally held key says when and how the key was acquired', async () => {
    const held = await fixture.locker.acquire('k');
    await fixture.clock.advance(500);
    const waiting = watch(fixture.locker.using('k', { wait: '1s' }, () => undefined));
    await fixture.clock.advance(1_100);
    expect(waiting.error).toMatchObject({
      code: 'LOCK_TIMEOUT',
      message: expect.stringMatching(/This process acquired it with `acquire\(\)` 15\d\d ms ago/),
    });
    await held.release();
    void fixture.locker.using('k', () => fixture.clock.advance(3_000));
    const next = watch(fixture.locker.using('k', { wait: '1s' }, () => undefined));
    await fixture.clock.advance(1_100);
    expect(next.error).toMatchObject({ message: expect.stringContaining('Another call in this process acquired it') });
  });

  test('serves callers in arrival order', async () => {
    const order: number[] = [];
    const open = gate();
    const all = Array.from({ length: 200 }, (_, i) =>
      fixture.locker.using('k', async () => {
        await open.opened;
        order.push(i);
      }),
    );
    open.open();
    await Promise.all(all);
    expect(order).toEqual(Array.from({ length: 200 }, (_, i) => i));
  });
});
