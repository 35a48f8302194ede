import { stat } from 'node:fs';
import { setImmediate, setTimeout as pause } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { type Clock, Locker, systemClock } from '../../../lib/core/index.js';
import { startWatchdog } from '../../../lib/core/time/watchdog.js';
import { FaultyBackend } from '../../support/core/faulty-backend.js';
import { gate, listenForWarnings, Fixture } from '../../support/core/fixture.js';
import { blockEventLoop } from '../../support/timing/block-event-loop.js';

const countTimers = (): number => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;

describe('systemClock', () => {
  test('does not fire a timer longer than 2^31 − 1 ms immediately', async () => {
    const warnings = listenForWarnings();
    let fired = false;
    const timer = systemClock.setTimer(() => (fired = true), 2 ** 40);
    await new Promise((resolve) => setTimeout(resolve, 20));
    timer.cancel();
    warnings.stop();
    expect([fired, warnings.seen]).toEqual([false, []]);
  });

  test("cancels an overdue fake timer without passing it to Node's clearImmediate", () => {
    // If Node's function receives a fake timer, later immediates never run. The mock protects this test process.
    const clearRealImmediate = jest.spyOn(globalThis, 'clearImmediate').mockImplementation(() => undefined);
    try {
      jest.useFakeTimers();
      const timer = systemClock.setTimer(() => undefined, -1);
      jest.useRealTimers();
      timer.cancel();
      expect(clearRealImmediate).not.toHaveBeenCalled();
    } finally {
      clearRealImmediate.mockRestore();
    }
  });

  test('keeps monotonic time when the wall clock jumps', () => {
    const before = systemClock.mono();
    const { now } = Date;
    Date.now = () => now() + 3_600_000;
    try {
      expect(systemClock.mono() - before).toBeLessThan(1_800_000);
    } finally {
      Date.now = now;
    }
  });

  test('renews the longest lease about three times per lease, not in a hot loop', async () => {
    // A whole day of heartbeats would take seconds.
    const fixture = new Fixture({ heartbeat: false });
    await fixture.locker.acquire('k', { lease: '24h' });
    await fixture.clock.advance(86_400_000);
    expect(fixture.backend.count('renew')).toBeLessThanOrEqual(4);
  });

  test('keeps the process alive for a waiter, but not for a held or released lease', async () => {
    const before = countTimers();
    // The timers are real, but the test sets the time. After a stall, an overdue timer would be an immediate.
    let now = 0;
    const clock = { ...systemClock, mono: () => now, wall: () => now };
    const backend = new FaultyBackend(clock);
    const renewed = gate();
    backend.always.renew = (apply) => (renewed.open(), apply());
    const locker = new Locker(backend, { clock });
    const lease = await locker.acquire('k', { lease: 1_500, maxHold: '1m' });
    expect(countTimers()).toBe(before);
    now = 600;
    // Wait until the renewal timer has fired and been set again. Jest starts and stops its own timers, so take a new
    // baseline and only compare counts that follow it immediately.
    await renewed.opened;
    const baseline = countTimers();
    const controller = new AbortController();
    const waiting = locker.acquire('k', { signal: controller.signal });
    expect(countTimers()).toBe(baseline + 1);
    controller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    expect(countTimers()).toBe(baseline);
    await lease.release();
    await locker.close();
    expect(countTimers()).toBe(baseline);
  });

  test('keeps the process alive while close() waits for a request whose caller has left', async () => {
    const backend = new FaultyBackend(systemClock);
    const reply = gate();
    backend.always.acquire = (apply) => reply.opened.then(apply);
    // A Locker has one system timer at a time.
    let isKeptAlive = false;
    const setTimer: Clock['setTimer'] = (_callback, _ms, keepAlive = false) => {
      isKeptAlive = keepAlive;
      return { cancel: () => (isKeptAlive = false), keepAlive: (on) => (isKeptAlive = on) };
    };
    const locker = new Locker(backend, { clock: { ...systemClock, setTimer }, heartbeat: false });
    const waiting = locker.acquire('k');
    const closed = locker.close({ drain: 0 });
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
    await setImmediate();
    expect(isKeptAlive).toBe(true);
    reply.open();
    await closed;
    expect(isKeptAlive).toBe(false);
  });
});

describe('startWatchdog', () => {
  it('calls back once after the timeout', async () => {
    let timeouts = 0;
    startWatchdog(5, () => timeouts++);
    await pause(50);
    await setImmediate();
    expect(timeouts).toBe(1);
  });

  it('does not call back after it is cancelled', async () => {
    let timeouts = 0;
    const cancel = startWatchdog(5, () => timeouts++);
    cancel();
    await pause(50);
    expect(timeouts).toBe(0);
  });

  it('does not call back if the awaited I/O completed while the event loop was blocked', async () => {
    let timeouts = 0;
    await setImmediate();
    await new Promise<void>((resolve) => {
      const cancel = startWatchdog(5, () => timeouts++);
      stat('.', () => {
        cancel();
        resolve();
      });
      blockEventLoop(100);
    });
    await pause(50);
    expect(timeouts).toBe(0);
  });
});
