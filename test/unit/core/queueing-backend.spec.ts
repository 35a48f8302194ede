import { LockBackendError, Locker } from '../../../lib/core/index.js';
import { appliedButFails, delayRequest, blackhole, fails, replyLost } from '../../support/core/faulty-backend.js';
import { NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';
import { QueueingBackend } from '../../support/core/queueing-backend.js';

describe('a backend with its own queue', () => {
  let fixture: Fixture;
  let backend: QueueingBackend;
  let locker: Locker;
  beforeEach(() => {
    fixture = new Fixture();
    backend = new QueueingBackend(fixture.clock, fixture.real);
    locker = new Locker(backend, { clock: fixture.clock });
  });

  test('uses one queue entry for all local waiters, and keeps it when the first waiter aborts', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const first = watch(locker.acquire('k', { signal: controller.signal }));
    const second = watch(locker.acquire('k', { wait: '10s' }));
    await fixture.clock.advance(5_000);
    expect(backend.queued).toBe(1);
    const acquires = backend.count('acquire');
    controller.abort();
    await fixture.settle();
    expect([first.state, backend.queued, backend.count('acquire')]).toEqual(['failed', 1, acquires]);
    await theirs.release();
    await fixture.settle();
    expect(second.value?.state).toBe('held');
  });

  test('causes no unhandled rejection when the last waiter aborts after a failed attempt', async () => {
    backend.next.acquire = [fails(new LockBackendError('connection lost', { outcome: 'unknown', transient: true }))];
    const controller = new AbortController();
    const waiting = watch(locker.acquire('k', { signal: controller.signal }));
    await fixture.settle();
    // Jest fails the test if a rejection is unhandled.
    controller.abort();
    await fixture.settle();
    expect(waiting.state).toBe('failed');
    await new Promise((resolve) => setImmediate(resolve));
  });

  test('does not report a backend error as busy', async () => {
    backend.next.acquire = [fails(new Error('boom'))];
    const waiting = watch(locker.acquire('k'));
    await fixture.settle();
    const message = expect.stringContaining('The acquire request to the lock backend failed');
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', message, cause: { message: 'boom' } });
  });

  test('sends the next acquire together with the release if local waiters remain', async () => {
    const first = await locker.acquire('k', { handOver: false });
    const second = watch(locker.acquire('k', { handOver: false }));
    await fixture.settle();
    const before = backend.calls.length;
    const released = first.release();
    expect(backend.calls.slice(before).map(({ operation }) => operation)).toEqual(['release', 'acquire']);
    await released;
    await fixture.settle();
    expect(second.value?.state).toBe('held');
    // No waiter remains, so no acquire follows the release.
    const after = backend.calls.length;
    await second.value!.release();
    expect(backend.calls.slice(after).map(({ operation }) => operation)).toEqual(['release']);
    await locker.close();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('waits for an in-flight release before closing the backend', async () => {
    backend.next.release = [delayRequest(100)];
    const lease = await locker.acquire('k');
    void lease.release();
    const closed = watch(locker.close());
    await fixture.clock.advance(99);
    expect([closed.state, backend.count('close')]).toEqual(['pending', 0]);
    await fixture.clock.advance(1);
    expect([closed.state, backend.count('close')]).toEqual(['done', 1]);
  });

  test('removes the queue entry when the last local waiter times out', async () => {
    await fixture.createLocker().acquire('k');
    const waiting = watch(locker.acquire('k', { wait: '1s' }));
    await fixture.clock.advance(1_100);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
    expect(backend.queued).toBe(0);
    await locker.close();
  });

  test('does not enqueue a caller that does not wait', async () => {
    await fixture.createLocker().acquire('k');
    expect(await locker.tryAcquire('k')).toBeUndefined();
    expect(backend.queued).toBe(0);
    backend.next.acquire = [blackhole];
    const unanswered = watch(locker.tryAcquire('k'));
    await fixture.clock.advance(2_000);
    expect(unanswered.error).toMatchObject({ code: 'LOCK_BACKEND' });
  });

  test('enqueues again for a caller that arrives just after the last waiter aborted', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const first = watch(locker.acquire('k', { signal: controller.signal }));
    await fixture.settle();
    controller.abort();
    const second = watch(locker.acquire('k'));
    await fixture.clock.advance(1_000);
    expect([first.state, second.state, backend.queued]).toEqual(['failed', 'pending', 1]);
    await theirs.release();
    await fixture.settle();
    expect(second.state).toBe('done');
  });

  test('retries transient errors for a long-time waiter as for a new one, and fails if they persist', async () => {
    const transientFault = fails(new LockBackendError('no replica', { outcome: 'not-applied', transient: true }));
    for (const [outageMs, outcome] of [
      [1_000, 'done'],
      [3_000, 'failed'],
    ] as const) {
      const theirs = await fixture.createLocker().acquire('k');
      const waiting = watch(locker.acquire('k', { wait: '1m' }));
      await fixture.clock.advance(5_000);
      backend.always.acquire = transientFault;
      await theirs.release();
      await fixture.clock.advance(outageMs);
      delete backend.always.acquire;
      await fixture.clock.advance(100);
      expect(waiting.state).toBe(outcome);
      await waiting.value?.release();
    }
  });

  test('starts a new retry period once the request is queued again', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const waiting = watch(locker.acquire('k', { wait: '1m' }));
    await fixture.settle();
    for (let i = 0; i < 2; i++) {
      backend.next.acquire = [fails(new LockBackendError('no replica', { outcome: 'not-applied', transient: true }))];
      await fixture.clock.advance(5_000);
      expect(backend.next.acquire).toEqual([]);
    }
    await theirs.release();
    await fixture.settle();
    expect(waiting.value?.state).toBe('held');
  });

  test('abandons a request that was queued and then failed, if its last waiter leaves before the retry', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    watch(locker.acquire('k', { signal: controller.signal }));
    await fixture.settle();
    const error = new LockBackendError('connection lost', { outcome: 'unknown', transient: true });
    backend.next.acquire = [appliedButFails(error)];
    await theirs.release();
    await fixture.settle();
    expect(await fixture.real.inspect('k')).toHaveLength(1);
    controller.abort();
    await fixture.settle();
    expect(await fixture.real.inspect('k')).toEqual([]);
  });

  test('an unanswered cancellation blocks other callers only until the request timeout', async () => {
    for (const fault of [blackhole, replyLost]) {
      backend.next.acquire = [fault];
      const waiting = watch(locker.acquire('k', { wait: '1s' }));
      await fixture.clock.advance(1_100);
      // Not LOCK_TIMEOUT, because the backend never said that the key is held.
      expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
      await fixture.clock.advance(2_000);
      const next = watch(locker.acquire('k', { wait: '1s' }));
      await fixture.settle();
      expect(next.value?.state).toBe('held');
      await next.value!.release();
    }
    const closed = watch(locker.close());
    // close() waits for a possible late grant, up to the request timeout.
    await fixture.clock.advance(2_000);
    expect(closed.state).toBe('done');
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('after a long wait, schedules the first renewal from the grant, not from the request', async () => {
    const theirs = await fixture.createLocker().acquire('k');
    const waiting = watch(locker.acquire('k', { wait: '1h' }));
    await fixture.clock.advance(600_000);
    await theirs.release();
    await fixture.settle();
    const lease = waiting.value!;
    lease.assertHeld();
    await fixture.clock.advance(1_000);
    expect(backend.count('renew')).toBe(0);
    await fixture.clock.advance(60_000);
    expect(lease.state).toBe('held');
  });
});
