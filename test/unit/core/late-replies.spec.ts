import { AsyncLocalStorage } from 'node:async_hooks';
import { lockChannels, Locker } from '../../../lib/core/index.js';
import { delayReply, blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';
import { SessionBackend } from './support/session-backend.js';

describe('late replies and races', () => {
  let fixture: Fixture;
  beforeEach(() => {
    fixture = new Fixture();
  });

  test('releases a grant that arrives during shutdown before closing the backend', async () => {
    fixture.backend.next.acquire = [delayReply(3_000)];
    const timedOut = watch(fixture.locker.acquire('k', { wait: 0 }));
    await fixture.clock.advance(2_500);
    expect(timedOut.error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(1_000);
    expect(closed.state).toBe('done');
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('polls the backend soon after a wake-up subscription fails, not after a third of the lease', async () => {
    const holder = await fixture.createLocker().acquire('k');
    fixture.backend.always.freed = fails(new Error('cannot subscribe'));
    const waiting = watch(fixture.locker.acquire('k', { lease: '1h', wait: '10s' }));
    await fixture.clock.advance(1_000);
    await holder.release();
    await fixture.clock.advance(200);
    expect(waiting.state).toBe('done');
  });

  test('sends abandon if the waiter aborts after a wake-up, while its acquire request is in flight', async () => {
    await fixture.createLocker().acquire('k');
    fixture.backend.next.acquire = [undefined, delayReply(50)];
    fixture.backend.next.freed = [() => Promise.resolve() as Promise<never>];
    const controller = new AbortController();
    const waiting = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    await fixture.settle();
    expect(fixture.backend.count('acquire')).toBe(2);
    controller.abort();
    await fixture.clock.advance(100);
    expect(waiting.state).toBe('failed');
    expect(fixture.backend.count('abandon')).toBe(1);
  });

  test('sends no abandon if the waiter aborts while it waits for a wake-up', async () => {
    await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const waiting = watch(fixture.locker.acquire('k', { signal: controller.signal }));
    await fixture.settle();
    controller.abort();
    await fixture.clock.advance(100);
    expect(waiting.state).toBe('failed');
    expect(fixture.backend.count('abandon')).toBe(0);
  });

  test('a late wake-up from an earlier attempt does not keep shutdown from waking the next waiter', async () => {
    await fixture.createLocker().acquire('k');
    fixture.backend.next.freed = [delayReply(60)];
    const first = new AbortController();
    const aborted = watch(fixture.locker.acquire('k', { signal: first.signal }));
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.settle();
    first.abort();
    await fixture.clock.advance(100);
    expect(aborted.state).toBe('failed');
    fixture.backend.always.freed = blackhole;
    const closed = watch(fixture.locker.close({ drain: 0 }));
    await fixture.settle();
    expect(waiting.error).toMatchObject({ code: 'LOCK_SHUTDOWN' });
    expect(closed.state).toBe('done');
  });

  test('a session that ends around the time of the grant fails the caller and does not block shutdown', async () => {
    for (let microtasks = 0; microtasks < 12; microtasks++) {
      const backend = new SessionBackend(fixture.clock);
      backend.deadline = fixture.clock.mono() + 9_900;
      const locker = new Locker(backend, { clock: fixture.clock });
      const first = locker.acquire('k', { wait: 0 });
      for (let i = 0; i < microtasks; i++) await Promise.resolve();
      backend.end();
      // The session ends before, during or after the grant. The caller must never get a lease that appears held.
      const error = await failure(first.then((lease) => lease.assertHeld()));
      expect(error).toMatchObject({ code: expect.stringMatching(/^LOCK_(LOST|BACKEND|BUSY)$/) });
      const closed = watch(locker.close({ drain: 0 }));
      await fixture.clock.advance(10_000);
      expect(closed.state).toBe('done');
    }
  });

  test('a disconnect around the time of the grant triggers a ping, and the lease stays usable', async () => {
    let pings = 0;
    for (let microtasks = 0; microtasks < 12; microtasks++) {
      const backend = new SessionBackend(fixture.clock);
      backend.deadline = fixture.clock.mono() + 9_900;
      const first = new Locker(backend, { clock: fixture.clock }).acquire('k');
      for (let i = 0; i < microtasks; i++) await Promise.resolve();
      backend.disconnect(new Error('connection lost'));
      await fixture.clock.advance(0);
      (await first).assertHeld();
      pings += backend.count('ping');
    }
    expect(pings).toBeGreaterThan(0);
  });

  test('rejects every waiter when a listener on the refused channel aborts one of them', async () => {
    await fixture.createLocker().acquire('k');
    const controller = new AbortController();
    const stop = subscribeTo(lockChannels.refused, () => {
      controller.abort();
    });
    const signals = [undefined, controller.signal, undefined, undefined];
    const all = signals.map((signal) => watch(fixture.locker.acquire('k', { wait: '1s', signal })));
    await fixture.clock.advance(2_000);
    stop();
    expect(all.map(({ state }) => state)).toEqual(['failed', 'failed', 'failed', 'failed']);
    expect(fixture.locker.counts().waiting).toBe(NO_LEAKS.waiting);
  });

  test('reports a loss outside the async context that set the timer', async () => {
    const tenant = new AsyncLocalStorage<string>();
    fixture.backend.always.renew = blackhole;
    const seen: unknown[] = [];
    for (const name of ['alice', 'bob']) {
      await tenant.run(name, async () => {
        const lease = await fixture.locker.acquire(name);
        lease.signal.addEventListener('abort', () => seen.push(tenant.getStore()));
      });
    }
    await fixture.clock.advance(10_000);
    expect(seen).toEqual([undefined, undefined]);
  });
});
