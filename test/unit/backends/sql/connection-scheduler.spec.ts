import { jest } from '@jest/globals';
import { ConnectionScheduler, type Priority } from '../../../../lib/backends/sql/pool/connection-scheduler.js';
import { Gate } from '../../../support/gate.js';

describe('ConnectionScheduler', () => {
  const gates: Gate[] = [];
  const order: string[] = [];

  beforeEach(() => {
    gates.length = order.length = 0;
  });

  /** Schedules a task that adds its name to `order` when it starts, and finishes when its gate opens. */
  function start(
    scheduler: ConnectionScheduler,
    priority: Priority,
    name: string,
  ): { done: Promise<void>; gate: Gate } {
    const gate = new Gate();
    gates.push(gate);
    const done = scheduler.run(priority, async () => {
      order.push(name);
      await gate.pass();
    });
    return { done, gate };
  }
  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it('reserves a connection for holders, however many acquirers are waiting', async () => {
    const scheduler = new ConnectionScheduler(3, 1_000);
    const acquirers = [1, 2, 3, 4].map((n) => start(scheduler, 'acquirer', `acquire ${String(n)}`));
    await settle();
    expect(order).toEqual(['acquire 1', 'acquire 2']);
    const release = start(scheduler, 'holder', 'release');
    await settle();
    expect(order).toEqual(['acquire 1', 'acquire 2', 'release']);
    for (const { gate } of [release, ...acquirers]) gate.open();
    await Promise.all([release, ...acquirers].map(({ done }) => done));
    expect(order).toEqual(['acquire 1', 'acquire 2', 'release', 'acquire 3', 'acquire 4']);
  });

  it.each([
    [2, 2],
    [3, 2],
    [5, 4],
  ])('lets renewals use several of %d connections: %d', async (connections, expected) => {
    const scheduler = new ConnectionScheduler(connections, 1_000);
    const renewals = [1, 2, 3, 4, 5].map((n) => start(scheduler, 'renewal', `renew ${String(n)}`));
    await settle();
    expect(order).toHaveLength(expected);
    for (const { gate } of renewals) gate.open();
    await Promise.all(renewals.map(({ done }) => done));
  });

  it.each(['holder', 'acquirer'] as const)('lends renewals the last connection until one %s waits', async (other) => {
    const scheduler = new ConnectionScheduler(3, 1_000, { lendsLastConnection: true });
    const renewals = [1, 2, 3, 4].map((n) => start(scheduler, 'renewal', `renew ${String(n)}`));
    const waiting = start(scheduler, other, other);
    await settle();
    expect(order).toEqual(['renew 1', 'renew 2', 'renew 3']);

    renewals[0]!.gate.open();
    waiting.gate.open();
    await settle();
    expect(order.slice(3)).toEqual([other, 'renew 4']);
    for (const gate of gates) gate.open();
    await Promise.all([waiting, ...renewals].map(({ done }) => done));
  });

  it("counts a reservation as an acquirer, and never reserves the holders' connection", async () => {
    const scheduler = new ConnectionScheduler(2, 1_000);
    const endReservation = scheduler.tryReserve();
    expect(scheduler.tryReserve()).toBeUndefined();
    const tasks = [start(scheduler, 'acquirer', 'acquire'), start(scheduler, 'holder', 'release')];
    await settle();
    expect(order).toEqual(['release']);
    endReservation?.();
    await settle();
    expect(order).toEqual(['release', 'acquire']);
    for (const { gate } of tasks) gate.open();
    await Promise.all(tasks.map(({ done }) => done));
  });

  it('runs holders before acquirers, in FIFO order within each priority', async () => {
    const scheduler = new ConnectionScheduler(2, 1_000);
    const first = [start(scheduler, 'holder', 'renew 1'), start(scheduler, 'holder', 'renew 2')];
    const later = [
      start(scheduler, 'acquirer', 'acquire 1'),
      start(scheduler, 'acquirer', 'acquire 2'),
      start(scheduler, 'holder', 'release 1'),
      start(scheduler, 'holder', 'release 2'),
    ];
    for (const { gate } of [...first, ...later]) gate.open();
    await Promise.all([...first, ...later].map(({ done }) => done));
    expect(order).toEqual(['renew 1', 'renew 2', 'release 1', 'release 2', 'acquire 1', 'acquire 2']);
  });

  it('runs a task that has already waited before new tasks of the same priority', async () => {
    const scheduler = new ConnectionScheduler(2, 1_000);
    const acquire = (name: string, hasWaited = false) =>
      scheduler.run('acquirer', () => Promise.resolve(order.push(name)), hasWaited);
    await Promise.all([acquire('running'), acquire('new'), acquire('again', true)]);
    expect(order).toEqual(['running', 'again', 'new']);
  });

  it('gives an acquirer the last connection if a holder is using another', async () => {
    const scheduler = new ConnectionScheduler(2, 1_000);
    const all = [start(scheduler, 'holder', 'release'), start(scheduler, 'acquirer', 'acquire')];
    expect(order).toEqual(['release', 'acquire']);
    for (const { gate } of all) gate.open();
    await Promise.all(all.map(({ done }) => done));
  });

  it('runs all tasks that have already waited before a new task', async () => {
    const scheduler = new ConnectionScheduler(2, 1_000);
    const run = (name: string) => scheduler.run('acquirer', () => Promise.resolve(order.push(name)), name === 'again');
    await Promise.all(['running', 'again', 'waiting', 'again'].map(run));
    expect(order).toEqual(['running', 'again', 'again', 'waiting']);
  });

  it('keeps running tasks after failures', async () => {
    const scheduler = new ConnectionScheduler(2, 1_000);
    for (let round = 0; round < 5; round++) {
      await expect(scheduler.run('acquirer', () => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
    }
    await expect(scheduler.run('acquirer', () => Promise.resolve('served'))).resolves.toBe('served');
  });

  it('rejects a task that times out in the queue, and never starts it', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate'] });
    const scheduler = new ConnectionScheduler(2, 1_000);
    const busy = start(scheduler, 'acquirer', 'busy');
    const late = start(scheduler, 'acquirer', 'late');
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const rejection = expect(late.done).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      outcome: 'not-applied',
      transient: true,
    });
    await jest.advanceTimersByTimeAsync(1_000);
    await rejection;
    busy.gate.open();
    await busy.done;
    await settle();
    expect(order).toEqual(['busy']);
    await expect(scheduler.run('acquirer', () => Promise.resolve('next'))).resolves.toBe('next');
    expect(jest.getTimerCount()).toBe(0);
    jest.useRealTimers();
  });
});
