import { Locker, LockLostError } from '../../../lib/core/index.js';
import { isReservedKey } from '../../../lib/core/operations/record-keys.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { delayReply, blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure } from '../../support/core/fixture.js';
import { SessionBackend } from './support/session-backend.js';

describe('a backend with sessions', () => {
  let clock: FakeClock;
  let backend: SessionBackend;
  let locker: Locker;
  beforeEach(() => {
    clock = new FakeClock();
    backend = new SessionBackend(clock);
    backend.deadline = 9_900;
    locker = new Locker(backend, { clock });
  });
  const bindAssertHeld = (lease: { assertHeld(): void }) => (): void => {
    lease.assertHeld();
  };

  test('loses the lease immediately when the session ends', async () => {
    const lease = await locker.acquire('k');
    backend.end();
    expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'session' });
    expect(bindAssertHeld(lease)).toThrow(LockLostError);
    expect(await lease.release()).toEqual({ released: false, reason: 'session' });
    await clock.advance(60_000);
    expect(backend.count('release')).toBe(0);
  });

  test('rejects a grant whose session ended before it arrived', async () => {
    backend.end();
    expect(await failure(locker.acquire('k', { wait: 0 }))).toMatchObject({ code: 'LOCK_BACKEND' });
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('keeps the lease while the deadline advances, and loses it one safety margin before the last deadline', async () => {
    const lease = await locker.acquire('k');
    for (let i = 0; i < 10; i++) {
      await clock.advance(3_000);
      backend.deadline = clock.mono() + 9_900;
    }
    bindAssertHeld(lease)();
    expect(backend.calls.filter(({ key }) => !isReservedKey(key)).map((call) => call.operation)).toEqual(['acquire']);
    await clock.advance(8_899);
    expect(lease.signal.aborted).toBe(false);
    await clock.advance(1);
    expect(lease.signal.reason).toMatchObject({ reason: 'expired' });
  });

  test('releases a lost lease at its deadline if the session survives', async () => {
    const lease = await locker.acquire('k');
    await clock.advance(8_000);
    // This ping succeeds after the lease is lost, which must not trigger a second release.
    backend.always.ping = delayReply(1_200);
    backend.disconnect(new Error('connection lost'));
    await clock.advance(900);
    expect(lease.signal.reason).toMatchObject({ reason: 'expired' });
    backend.deadline = clock.mono() + 9_900;
    await clock.advance(999);
    expect(backend.count('release')).toBe(0);
    await clock.advance(1);
    expect(backend.count('release')).toBe(1);
    expect(await lease.release()).toEqual({ released: false, reason: 'expired' });
    await clock.advance(60_000);
    expect(backend.count('release')).toBe(1);
  });

  test('derives the safety margin from the session timeout, not from the `lease` option', async () => {
    const leases = await Promise.all(
      (['150ms', '10s', '1m'] as const).map((lease) => locker.acquire(`k${lease}`, { lease })),
    );
    expect(leases.map(({ remainingMs }) => remainingMs)).toEqual([8_900, 8_900, 8_900]);
  });

  test('honours a deadline that moves earlier because the session timeout became shorter', async () => {
    const lease = await locker.acquire('k');
    backend.deadline = 3_000;
    expect(lease.remainingMs).toBe(2_000);
    await clock.advance(2_000);
    expect(bindAssertHeld(lease)).toThrow(LockLostError);
  });

  test('after a sleep, a successful ping in the same session confirms the hold', async () => {
    const lease = await locker.acquire('k');
    clock.sleep(3_600_000);
    expect(bindAssertHeld(lease)).toThrow(LockLostError);
    expect(lease.state).toBe('suspect');
    await clock.advance(0);
    bindAssertHeld(lease)();
    expect(lease.state).toBe('held');
    expect(backend.count('ping')).toBe(1);
  });

  test('after a sleep, retries a ping that fails or hangs, and assertHeld() throws until one succeeds', async () => {
    const lease = await locker.acquire('k');
    backend.next.ping = [fails(new Error('connection lost')), blackhole];
    clock.sleep(3_600_000);
    expect(bindAssertHeld(lease)).toThrow(LockLostError);
    await clock.advance(400);
    expect(bindAssertHeld(lease)).toThrow(LockLostError);
    expect(backend.count('ping')).toBe(2);
    await clock.advance(3_000);
    expect(backend.count('ping')).toBe(3);
    bindAssertHeld(lease)();
  });

  test('after a disconnect, the lease stays usable but suspect until a ping succeeds', async () => {
    const lease = await locker.acquire('k');
    backend.next.ping = [fails(new Error('connection lost')), blackhole];
    backend.disconnect(new Error('connection lost'));
    expect(lease.state).toBe('suspect');
    bindAssertHeld(lease)();
    await clock.advance(400);
    expect(backend.count('ping')).toBe(2);
    expect(lease.state).toBe('suspect');
    backend.disconnect(new Error('connection lost again'));
    await clock.advance(0);
    expect(backend.count('ping')).toBe(3);
    expect(lease.state).toBe('held');
  });

  test('a ping sent before a disconnect does not confirm the hold', async () => {
    const lease = await locker.acquire('k');
    backend.next.ping = [delayReply(100), blackhole];
    backend.disconnect(new Error('connection lost'));
    await clock.advance(50);
    backend.disconnect(new Error('connection lost again'));
    await clock.advance(100);
    expect(backend.count('ping')).toBe(2);
    expect(lease.state).toBe('suspect');
  });

  test('a ping keeps its full timeout when the deadline advances in the meantime', async () => {
    const lease = await locker.acquire('k');
    backend.always.ping = delayReply(1_500);
    await clock.advance(8_000);
    backend.disconnect(new Error('connection lost'));
    await clock.advance(800);
    backend.deadline = clock.mono() + 9_900;
    await clock.advance(700);
    expect([lease.state, backend.count('ping')]).toEqual(['held', 1]);
    await clock.advance(1_000);
    expect(backend.count('ping')).toBe(1);
  });

  test('does not report a second loss if the session ends while the first is being reported', async () => {
    const lease = await locker.acquire('k', { maxHold: 20 });
    lease.signal.addEventListener('abort', () => {
      backend.end();
    });
    await clock.advance(20);
    expect(await lease.release()).toEqual({ released: false, reason: 'maxHold' });
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('ignores a disconnect after the release', async () => {
    const lease = await locker.acquire('k');
    await lease.release();
    backend.disconnect(new Error('connection lost'));
    await clock.advance(0);
    expect(lease.state).toBe('released');
    expect(backend.count('ping')).toBe(0);
  });

  test('ignores the end of the session after the release', async () => {
    const lease = await locker.acquire('k');
    await lease.release();
    backend.end();
    expect(lease.state).toBe('released');
    expect(lease.signal.aborted).toBe(false);
  });
});
