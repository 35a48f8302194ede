// An application that outlives a test with fake timers, as one from `beforeAll()` does.
import { jest } from '@jest/globals';
import { memory } from '../../../lib/backends/memory/index.js';
import { Locker, systemClock } from '../../../lib/core/index.js';
import { TimerQueue } from '../../../lib/core/time/timer-queue.js';
import { watch } from '../../support/core/fixture.js';

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

describe('a Locker after a test with fake timers', () => {
  let locker: Locker;

  beforeEach(async () => {
    locker = new Locker(memory());
    jest.useFakeTimers();
    await locker.using('order', { lease: 900 }, () => undefined);
    jest.useRealTimers();
  });

  afterEach(() => {
    jest.useRealTimers();
    return locker.close({ drain: 0 });
  });

  test('ends a wait in real time', async () => {
    await locker.acquire('order');
    await expect(locker.acquire('order', { wait: 20 })).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
  });

  test('ends the drain of close()', async () => {
    const lease = await locker.acquire('order');
    await locker.close({ drain: 20 });
    expect(lease.signal.aborted).toBe(true);
  });

  test('renews a lease under the next fake timers', async () => {
    jest.useFakeTimers();
    const lease = await locker.acquire('order');
    await jest.advanceTimersByTimeAsync(30_000);
    lease.assertHeld();
    expect(await lease.release()).toEqual({ released: true });
  });

  test('works after clearAllTimers() once the fake timers are installed again', async () => {
    jest.useFakeTimers();
    await locker.acquire('order');
    jest.clearAllTimers();
    jest.useRealTimers();
    jest.useFakeTimers();
    const waiting = watch(locker.acquire('order', { wait: '5s' }));
    await jest.advanceTimersByTimeAsync(6_000);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
  });
});

describe('TimerQueue', () => {
  test('fires a timer that was pending when the fake timers were removed', async () => {
    const queue = new TimerQueue(systemClock);
    jest.useFakeTimers();
    const fired = new Promise((resolve) => queue.at(10, resolve));
    jest.useRealTimers();
    const later = queue.setTimer(() => undefined, 3_600_000);
    await expect(fired).resolves.toEqual(expect.any(Number));
    later.cancel();
    queue.close();
  });

  // With the mock timers of node:test, that would remove a timer of the next test.
  test('does not pass a timer of earlier fake timers to clearTimeout()', () => {
    const queue = new TimerQueue(systemClock);
    jest.useFakeTimers();
    queue.setTimer(() => undefined, 1_000).cancel();
    jest.useRealTimers();
    const clear = jest.spyOn(globalThis, 'clearTimeout');
    queue.setTimer(() => undefined, 2_000).cancel();
    expect(clear).not.toHaveBeenCalled();
    queue.close();
  });

  test('keeps its real timer while a test stubs setTimeout', async () => {
    const queue = new TimerQueue(systemClock);
    const fired = new Promise((resolve) => queue.at(queue.mono() + 1_000, resolve));
    const stub = jest.spyOn(globalThis, 'setTimeout').mockImplementation((() => 0) as never);
    queue.setTimer(() => undefined, 3_600_000).cancel();
    expect(stub).not.toHaveBeenCalled();
    stub.mockRestore();
    await fired;
  });
});
