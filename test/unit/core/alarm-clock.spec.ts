import { TimerQueue } from '../../../lib/core/util/timer-queue.js';
import type { Clock, ClockTimer } from '../../../lib/core/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';

describe('AlarmClock', () => {
  test('rings in order of time, each once, at its own moment, on one timer of the machine', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    const rung: [string, number][] = [];
    for (const [name, ms] of [
      ['c', 30],
      ['a', 10],
      ['b', 20],
    ] as const) {
      clock.at(ms, () => rung.push([name, machine.mono()]));
    }
    expect(machine.pendingTimers).toBe(1);
    await machine.advance(100);
    expect(rung).toEqual([
      ['a', 10],
      ['b', 20],
      ['c', 30],
    ]);
    expect(machine.pendingTimers).toBe(0);
  });

  test('does not ring what was cancelled, also by one that rang in the same moment', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    const rung: string[] = [];
    const victim: { timer?: ClockTimer } = {};
    clock.at(10, () => victim.timer?.cancel());
    victim.timer = clock.at(10, () => rung.push('victim'));
    clock.at(20, () => rung.push('never')).cancel();
    clock.at(30, () => rung.push('last'));
    await machine.advance(100);
    expect(rung).toEqual(['last']);
  });

  test('keeps the process alive while somebody waits, and not longer', () => {
    const alive: boolean[] = [];
    const machine: Clock = {
      mono: () => 0,
      wall: () => 0,
      setTimer: (_callback, _ms, keepAlive = false) => {
        alive.push(keepAlive);
        return { cancel: () => undefined, keepAlive: (on) => alive.push(on) };
      },
    };
    const clock = new TimerQueue(machine);
    clock.at(10, () => undefined);
    const first = clock.at(20, () => undefined, { keepAlive: true });
    const second = clock.at(30, () => undefined, { keepAlive: true });
    first.cancel();
    first.cancel();
    second.cancel();
    expect(alive).toEqual([false, true, false]);
  });

  test('close() leaves no timer behind, unless a call under way still needs its bound', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    clock.at(10, () => undefined, { keepAlive: true }).cancel();
    expect(machine.pendingTimers).toBe(1);
    clock.close();
    expect(machine.pendingTimers).toBe(0);
    let rung = false;
    clock.at(10, () => (rung = true), { keepAlive: true });
    clock.close();
    await machine.advance(10);
    expect([rung, machine.pendingTimers]).toEqual([true, 0]);
  });

  test('rings in order of time also what has come due while the process was stopped', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    const rung: string[] = [];
    clock.at(20, () => rung.push('second'));
    clock.at(10, () => rung.push('first'));
    machine.block(30);
    await machine.advance(0);
    expect(rung).toEqual(['first', 'second']);
  });

  test('what judges silence rings after what has arrived by then is read, unless that is what it waited for', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    const rung: string[] = [];
    clock.at(10, () => void setImmediate(() => rung.push('read')));
    clock.at(10, () => rung.push('silence'), { afterIo: true });
    const answered = clock.at(10, () => rung.push('never'), { afterIo: true });
    clock.at(10, () => {
      setImmediate(() => {
        answered.cancel();
      });
    });
    machine.block(30);
    await machine.advance(0);
    expect(rung).toEqual(['read', 'silence']);
    expect(machine.pendingTimers).toBe(0);
  });

  test('what judges silence is told when it was due, and not what has passed since', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    const told: number[] = [];
    clock.at(10, () => {
      // Whoever is due meanwhile has had no turn in which something could be read.
      setImmediate(() => {
        machine.block(300);
      });
    });
    clock.at(10, (now) => told.push(now), { afterIo: true });
    await machine.advance(10);
    await machine.advance(0);
    expect(told).toEqual([10]);
    expect(machine.mono()).toBe(310);
  });

  test('one that throws takes none of the others with it', async () => {
    const machine = new FakeClock();
    const clock = new TimerQueue(machine);
    const rung: string[] = [];
    clock.at(10, () => {
      throw new Error('boom');
    });
    clock.at(10, () => rung.push('same moment'));
    clock.at(20, () => rung.push('later'));
    await expect(machine.advance(10)).rejects.toThrow('boom');
    await machine.advance(100);
    expect(rung).toEqual(['same moment', 'later']);
  });
});
