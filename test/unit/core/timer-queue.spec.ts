import { systemClock } from '../../../lib/core/time/clock.js';
import { TimerQueue } from '../../../lib/core/time/timer-queue.js';
import type { Clock, ClockTimer } from '../../../lib/core/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';

describe('TimerQueue', () => {
  test('fires each timer once, on time and in order, using a single system timer', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    const fired: [string, number][] = [];
    for (const [name, ms] of [
      ['c', 30],
      ['a', 10],
      ['b', 20],
    ] as const) {
      queue.at(ms, () => fired.push([name, baseClock.mono()]));
    }
    expect(baseClock.pendingTimers).toBe(1);
    await baseClock.advance(100);
    expect(fired).toEqual([
      ['a', 10],
      ['b', 20],
      ['c', 30],
    ]);
    expect(baseClock.pendingTimers).toBe(0);
  });

  test('does not fire a cancelled timer, even if a timer due at the same time cancelled it', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    const fired: string[] = [];
    const victim: { timer?: ClockTimer } = {};
    queue.at(10, () => victim.timer?.cancel());
    victim.timer = queue.at(10, () => fired.push('victim'));
    queue.at(20, () => fired.push('never')).cancel();
    queue.at(30, () => fired.push('last'));
    await baseClock.advance(100);
    expect(fired).toEqual(['last']);
  });

  test('keeps the process alive only while a keepAlive timer is pending', () => {
    const keepAliveCalls: boolean[] = [];
    const baseClock: Clock = {
      mono: () => 0,
      wall: () => 0,
      setTimer: (_callback, _ms, keepAlive = false) => {
        keepAliveCalls.push(keepAlive);
        return { cancel: () => undefined, keepAlive: (on) => keepAliveCalls.push(on) };
      },
    };
    const queue = new TimerQueue(baseClock);
    queue.at(10, () => undefined);
    const first = queue.at(20, () => undefined, { keepAlive: true });
    const second = queue.at(30, () => undefined, { keepAlive: true });
    first.cancel();
    first.cancel();
    second.cancel();
    expect(keepAliveCalls).toEqual([false, true, false]);
  });

  test('close() cancels the system timer unless a keepAlive timer is still pending', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    queue.at(10, () => undefined, { keepAlive: true }).cancel();
    expect(baseClock.pendingTimers).toBe(1);
    queue.close();
    expect(baseClock.pendingTimers).toBe(0);
    let fired = false;
    queue.at(10, () => (fired = true), { keepAlive: true });
    queue.close();
    await baseClock.advance(10);
    expect([fired, baseClock.pendingTimers]).toEqual([true, 0]);
  });

  test('fires overdue timers in order after the process was paused', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    const fired: string[] = [];
    queue.at(20, () => fired.push('second'));
    queue.at(10, () => fired.push('first'));
    baseClock.block(30);
    await baseClock.advance(0);
    expect(fired).toEqual(['first', 'second']);
  });

  test('fires an afterIo timer after pending I/O, which can still cancel it', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    const fired: string[] = [];
    queue.at(10, () => void setImmediate(() => fired.push('read')));
    queue.at(10, () => fired.push('timeout'), { afterIo: true });
    const cancelledByIo = queue.at(10, () => fired.push('never'), { afterIo: true });
    queue.at(10, () => {
      setImmediate(() => {
        cancelledByIo.cancel();
      });
    });
    baseClock.block(30);
    await baseClock.advance(0);
    expect(fired).toEqual(['read', 'timeout']);
    expect(baseClock.pendingTimers).toBe(0);
  });

  test('lets the real event loop read I/O before an afterIo timer, even if the timers phase takes long', async () => {
    const queue = new TimerQueue(systemClock);
    const fired: string[] = [];
    const at = queue.mono() + 5;
    await new Promise<void>((resolve) => {
      queue.at(at, () => {
        // An immediate runs only after the event loop has polled for I/O.
        setImmediate(() => fired.push('read'));
        process.nextTick(() => {
          for (const end = performance.now() + 3; performance.now() < end;);
          // Setting a timer updates the event loop's time. Node may then run newly due timers without polling first.
          setTimeout(() => undefined, 10);
        });
      });
      const onTimeout = (): void => {
        fired.push('timeout');
        resolve();
      };
      queue.at(at, onTimeout, { afterIo: true, keepAlive: true });
    });
    expect(fired).toEqual(['read', 'timeout']);
  });

  test('passes an afterIo callback the time at which it was found due, not the current time', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    const reportedTimes: number[] = [];
    queue.at(10, () => {
      // No I/O is read during this block, so the 300 ms must not count towards a timeout.
      setImmediate(() => {
        baseClock.block(300);
      });
    });
    queue.at(10, (now) => reportedTimes.push(now), { afterIo: true });
    await baseClock.advance(10);
    await baseClock.advance(0);
    expect(reportedTimes).toEqual([10]);
    expect(baseClock.mono()).toBe(310);
  });

  test('still fires the other timers when a callback throws', async () => {
    const baseClock = new FakeClock();
    const queue = new TimerQueue(baseClock);
    const fired: string[] = [];
    queue.at(10, () => {
      throw new Error('boom');
    });
    queue.at(10, () => fired.push('same moment'));
    queue.at(20, () => fired.push('later'));
    await expect(baseClock.advance(10)).rejects.toThrow('boom');
    await baseClock.advance(100);
    expect(fired).toEqual(['same moment', 'later']);
  });
});
