import { stat } from 'node:fs';
import { setImmediate, setTimeout as pause } from 'node:timers/promises';
import { Locker, systemClock } from '../../../lib/core/index.js';
import { startWatchdog } from '../../../lib/core/util/watchdog.js';
import { blockEventLoop } from '../../../lib/testing/conformance/rule-context.js';
import { FaultyStore } from './support/faulty-store.js';
import { gate, listenForWarnings, Stage } from './support/stage.js';

const timers = (): number => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;

describe('the clock of the machine', () => {
  test('R30: a timer beyond 2^31 − 1 ms does not fire at once', async () => {
    const warnings = listenForWarnings();
    let fired = false;
    const timer = systemClock.setTimer(() => (fired = true), 2 ** 40);
    await new Promise((resolve) => setTimeout(resolve, 20));
    timer.cancel();
    warnings.stop();
    expect([fired, warnings.seen]).toEqual([false, []]);
  });

  test('R17: no step of the wall clock moves it', () => {
    const before = systemClock.mono();
    const { now } = Date;
    Date.now = () => now() + 3_600_000;
    try {
      expect(systemClock.mono() - before).toBeLessThan(1_800_000);
    } finally {
      Date.now = now;
    }
  });

  test('R30: the longest lease is renewed three times in its length, not in a hot loop', async () => {
    const stage = new Stage();
    await stage.locker.acquire('k', { lease: '24h' });
    await stage.clock.advance(86_400_000);
    expect(stage.store.count('renew')).toBeLessThanOrEqual(4);
  });

  test('R28: neither a lease nor what is left of one keeps the process alive; a waiting caller does', async () => {
    const before = timers();
    const store = new FaultyStore(systemClock);
    const renewed = gate();
    store.always.renew = (apply) => (renewed.open(), apply());
    const locker = new Locker(store);
    const lease = await locker.acquire('k', { lease: 1_500, maxHold: '1m' });
    expect(timers()).toBe(before);
    // By a timer, which was then set again. Those of Jest come and go: from now on only what changes at once is ours.
    await renewed.opened;
    const renewing = timers();
    const controller = new AbortController();
    const waiting = locker.acquire('k', { signal: controller.signal });
    expect(timers()).toBe(renewing + 1);
    controller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    expect(timers()).toBe(renewing);
    await lease.release();
    await locker.close();
    expect(timers()).toBe(renewing);
  });
});

describe('a watchdog', () => {
  it('tells of a silence', async () => {
    let told = 0;
    startWatchdog(5, () => told++);
    await pause(50);
    await setImmediate();
    expect(told).toBe(1);
  });

  it('is called off', async () => {
    let told = 0;
    const off = startWatchdog(5, () => told++);
    off();
    await pause(50);
    expect(told).toBe(0);
  });

  it('that is due at the same time as what it waits for, because the process was busy, tells nothing', async () => {
    let told = 0;
    await setImmediate();
    await new Promise<void>((resolve) => {
      const off = startWatchdog(5, () => told++);
      stat('.', () => {
        off();
        resolve();
      });
      blockEventLoop(100);
    });
    await pause(50);
    expect(told).toBe(0);
  });
});
