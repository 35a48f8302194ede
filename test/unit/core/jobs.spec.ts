import { getEventListeners, once } from 'node:events';
import { jest } from '@jest/globals';
import {
  type Clock,
  currentTick,
  every,
  type Lease,
  lockChannels,
  Locker,
  LockLostError,
  LockOptionsError,
  LockUsageError,
  type TickEvent,
} from '../../../lib/core/index.js';
import { delayReply, fails, FaultyBackend, replyLost } from '../../support/core/faulty-backend.js';
import { failure, gate, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

const MINUTE = 60_000;
const minutely = every(MINUTE);

describe('scheduled jobs', () => {
  let fixture: Fixture;
  let start: number;
  let tickEvents: [string, number, number][];
  let warnings: string[];
  let unsubscribe: () => void;

  beforeEach(() => {
    fixture = new Fixture();
    start = fixture.clock.wall();
    [tickEvents, warnings] = [[], []];
    unsubscribe = subscribeTo<TickEvent>(lockChannels.tick, ({ what, tick, count }) => {
      tickEvents.push([what, (Number(tick) - start) / MINUTE, count]);
    });
    jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push((warning as Error).message));
  });
  afterEach(() => {
    unsubscribe();
    jest.restoreAllMocks();
  });

  /** Simulates a new process whose wall clock is `aheadMs` ahead of the backend's clock. */
  function startProcess(aheadMs = 0): Locker {
    const { clock } = fixture;
    const skewedClock: Clock = {
      mono: () => clock.mono(),
      wall: () => clock.wall() + aheadMs,
      setTimer: (callback, delayMs) => clock.setTimer(callback, delayMs),
    };
    return new Locker(new FaultyBackend(skewedClock, fixture.real), { clock: skewedClock });
  }

  const toMinutes = (tick: Date): number => (Number(tick) - start) / MINUTE;

  /** Simulates a crash: the process's renewals, releases and job record writes no longer reach the backend. */
  function kill(locker: Locker): void {
    Object.assign((locker.backend as FaultyBackend).always, {
      renew: () => new Promise(() => undefined),
      release: () => new Promise(() => undefined),
      replaceMark: () => new Promise(() => undefined),
    });
  }

  test('one of three processes runs each tick, and ring() resolves in all of them', async () => {
    const ticks: number[] = [];
    const processes = [startProcess(), startProcess(2_000), startProcess(-2_000)];
    for (let minute = 1; minute <= 3; minute++) {
      await fixture.clock.advance(MINUTE);
      const triggers = processes.map((locker) =>
        locker.job('report', minutely).ring(async () => {
          await fixture.settle();
          ticks.push(toMinutes(currentTick()));
        }),
      );
      const all = watch(Promise.all(triggers));
      await fixture.clock.advance(5_000);
      expect(all.state).toBe('done');
      expect(ticks).toHaveLength(minute);
    }
    expect(ticks).toEqual([1, 2, 3]);
  });

  test("a process waits until the tick is due on the backend's clock, and skips it if its own clock is far ahead", async () => {
    const ahead = startProcess(3_000);
    const farAhead = startProcess(6 * MINUTE);
    const startTimes: number[] = [];
    await fixture.clock.advance(MINUTE - 3_000);
    const early = watch(ahead.job('report', minutely).ring(() => void startTimes.push(fixture.clock.wall() - start)));
    await fixture.clock.advance(2_900);
    expect([early.state, startTimes]).toEqual(['pending', []]);
    await fixture.clock.advance(200);
    expect([early.state, startTimes]).toEqual(['done', [MINUTE]]);
    await fixture.clock.advance(MINUTE);
    await farAhead.job('report', minutely).ring(() => void startTimes.push(-1));
    expect(startTimes).toHaveLength(1);
    expect(tickEvents).toEqual([['early', 8, 1]]);
    expect(warnings).toEqual([
      expect.stringMatching(
        /"report" was triggered 360 s early according to the backend's clock, so this process did not/,
      ),
    ]);
  });

  test.each([8_000, 5 * MINUTE])('waits for a backend whose clock is %i ms behind, with one warning', async (ms) => {
    const startTimes: number[] = [];
    await fixture.clock.advance(60 * MINUTE - ms);
    const job = startProcess(ms).job('report', every(60 * MINUTE));
    const ring = watch(job.ring(() => startTimes.push(fixture.clock.wall() - start)));
    await fixture.clock.advance(ms + 100);

    expect([ring.state, startTimes, tickEvents]).toEqual(['done', [60 * MINUTE], [['early', 60, 1]]]);
    expect(warnings).toEqual([
      expect.stringContaining(`${ms / 1_000} s early according to the backend's clock, so it`),
    ]);
  });

  test("runs every tick of a frequent job if the backend's clock is many periods behind", async () => {
    const job = startProcess(MINUTE).job('report', every(1_000));
    const ticks: number[] = [];
    const work = async (): Promise<void> => {
      ticks.push((Number(currentTick()) - start - MINUTE) / 1_000);
      await new Promise<void>((resolve) => void fixture.clock.setTimer(resolve, 700));
    };
    for (let second = 0; second < 90; second++) {
      void job.ring(work);
      await fixture.clock.advance(1_000);
    }

    expect(ticks.slice(0, 30)).toEqual(Array.from({ length: 30 }, (_, i) => i));
  });

  test("stops waiting soon after the backend's clock has been corrected", async () => {
    const locker = startProcess(4 * MINUTE);
    const ring = watch(locker.job('report', minutely).ring(() => undefined));
    await fixture.clock.advance(1_000);
    expect(ring.state).toBe('pending');

    (locker.backend as FaultyBackend).always.readMark = async (apply) => {
      const mark: object = await apply();
      return { ...mark, now: fixture.clock.wall() + 4 * MINUTE } as never;
    };
    await fixture.clock.advance(5_000);
    expect(ring.state).toBe('done');
  });

  test('a process whose clock is more than one period behind misses no tick', async () => {
    const behind = startProcess(-3_500);
    const ticks: number[] = [];
    for (let second = 0; second < 10; second++) {
      await fixture.clock.advance(1_000);
      await behind.job('report', every(1_000)).ring(() => ticks.push(currentTick().getTime() - start));
    }
    expect(ticks).toEqual(Array.from({ length: 10 }, (_, i) => (i - 3) * 1_000));
    expect(tickEvents).toEqual([]);
  });

  test('does not start a run if stepDown() is called while the start is being recorded', async () => {
    const processA = startProcess();
    await fixture.clock.advance(MINUTE);
    const { next } = processA.backend as FaultyBackend;
    next.replaceMark = [
      async (apply) => {
        const reply = await apply();
        processA.stepDown();
        return reply;
      },
    ];
    const runs: string[] = [];
    await processA.job('report', minutely).ring(() => runs.push('A'));
    await startProcess()
      .job('report', minutely)
      .ring(() => runs.push('B'));
    expect(runs).toEqual(['B']);
  });

  test('another process takes over the tick when the lease of a crashed process expires', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    const runs: [string, number, number][] = [];
    const ring = (name: string, locker: Locker, work: () => unknown) =>
      watch(
        locker.job('report', minutely).ring(() => {
          runs.push([name, toMinutes(currentTick()), fixture.clock.wall() - start - MINUTE]);
          return work();
        }),
      );
    await fixture.clock.advance(MINUTE);
    ring('A', processA, () => gate().opened);
    await fixture.clock.advance(10);
    const second = ring('B', processB, () => undefined);
    await fixture.clock.advance(1_000);
    kill(processA);
    await fixture.clock.advance(15_000);
    expect(runs.map(([name, tick]) => [name, tick])).toEqual([
      ['A', 1],
      ['B', 1],
    ]);
    expect(runs[1]![2]).toBeLessThanOrEqual(1_010 + 10_000 + 25);
    expect(second.state).toBe('done');
    expect(tickEvents).toEqual([['takenOver', 1, 1]]);
  });

  test('gives up a tick after it has crashed three processes', async () => {
    const processes = Array.from({ length: 5 }, () => startProcess());
    await fixture.clock.advance(MINUTE);
    let runs = 0;
    const triggers = processes.map((locker) =>
      watch(
        locker.job('report', minutely).ring(() => {
          runs++;
          kill(locker);
          return gate().opened;
        }),
      ),
    );
    await fixture.clock.advance(MINUTE - 1_000);
    expect(runs).toBe(3);
    expect(triggers.filter(({ state }) => state === 'done')).toHaveLength(2);
    expect(tickEvents.filter(([what]) => what === 'failed')).toEqual([['failed', 1, 1]]);
    expect(warnings).toEqual([expect.stringContaining('was given up for this tick: in 3 attempts, its process died')]);
    expect(await startProcess().jobStatus('report')).toMatchObject({
      lastRun: { outcome: 'givenUp' },
      running: undefined,
    });
    // The attempt count is reset for the next tick.
    await fixture.clock.advance(2_000);
    await startProcess()
      .job('report', minutely)
      .ring(() => runs++);
    expect(runs).toBe(4);
  });

  test('ticks that come due during a run are merged into the newest', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    const runs: number[] = [];
    const long = gate();
    for (let minute = 1; minute <= 4; minute++) {
      await fixture.clock.advance(MINUTE);
      for (const locker of [processA, processB]) {
        void locker.job('report', minutely).ring(() => {
          runs.push(toMinutes(currentTick()));
          return minute === 1 ? long.opened : undefined;
        });
      }
    }
    await fixture.clock.advance(30_000);
    expect(runs).toEqual([1]);
    long.open();
    await fixture.clock.advance(5_000);
    expect(runs).toEqual([1, 4]);
    expect(tickEvents).toContainEqual(['merged', 3, 2]);
  });

  test('an error from the callback rejects ring(), and the tick is not run again', async () => {
    await fixture.clock.advance(MINUTE);
    const job = startProcess().job('report', minutely);
    const fault = new Error('callback failed');
    expect(await failure(job.ring(() => Promise.reject(fault)))).toBe(fault);
    expect(tickEvents).toEqual([['failed', 1, 1]]);
    let runs = 0;
    await startProcess()
      .job('report', minutely)
      .ring(() => runs++);
    expect(runs).toBe(0);
    expect(await startProcess().jobStatus('report')).toMatchObject({ lastRun: { outcome: 'failed' } });
  });

  test('another process repeats a run that a shutdown interrupted', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    await fixture.clock.advance(MINUTE);
    const runs: string[] = [];
    const first = watch(
      processA.job('report', minutely).ring(async ({ signal }) => {
        runs.push('A');
        await once(signal, 'abort');
      }),
    );
    await fixture.clock.advance(10);
    const second = watch(processB.job('report', minutely).ring(() => void runs.push('B')));
    await fixture.clock.advance(1_000);
    processA.stepDown({ drain: 0 });
    await fixture.clock.advance(1_000);
    expect(runs).toEqual(['A', 'B']);
    expect([first.state, second.state]).toEqual(['done', 'done']);
    await processA.job('report', minutely).ring(() => void runs.push('never'));
    expect(runs).toHaveLength(2);
  });

  test('retries recording a finished run until the backend replies, even after the lease has expired', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    const ended = gate();
    const run = watch(locker.job('report', minutely).ring(() => ended.opened));
    await fixture.clock.advance(10);
    const { always } = locker.backend as FaultyBackend;
    always.replaceMark = always.renew = fails(new Error('connection lost'));
    ended.open();
    await fixture.clock.advance(20_000);
    expect(run.state).toBe('pending');
    delete always.replaceMark;
    await fixture.clock.advance(6_000);
    expect(run.state).toBe('done');
    let runs = 0;
    await startProcess()
      .job('report', minutely)
      .ring(() => runs++);
    expect(runs).toBe(0);
  });

  test('rejects a finished run with LockLostError and does not record it if another process has taken over', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    await fixture.clock.advance(MINUTE);
    const ended = gate();
    const first = watch(processA.job('report', minutely).ring(() => ended.opened));
    await fixture.clock.advance(10);
    (processA.backend as FaultyBackend).always.renew = fails(new Error('connection lost'));
    const second = watch(processB.job('report', minutely).ring(() => gate().opened));
    await fixture.clock.advance(15_000);
    expect(second.state).toBe('pending');
    ended.open();
    await fixture.clock.advance(1_000);
    expect(first.error).toBeInstanceOf(LockLostError);
    expect(await startProcess().jobStatus('report')).toMatchObject({
      lastRun: undefined,
      running: { tick: expect.any(Date) },
    });
  });

  test('repeats a run that failed because its lease was lost, even if there is no other process', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    let runs = 0;
    (locker.backend as FaultyBackend).always.renew = fails(new Error('connection lost'));
    const run = watch(
      locker.job('report', minutely).ring(async ({ signal }) => {
        if (++runs > 1) return;
        await once(signal, 'abort');
        signal.throwIfAborted();
      }),
    );
    await fixture.clock.advance(15_000);
    expect([run.state, runs]).toEqual(['done', 2]);
    expect(tickEvents).toEqual([['takenOver', 1, 1]]);
  });

  test('runs a tick only once when replies to job record writes are lost', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    (locker.backend as FaultyBackend).next.replaceMark = [replyLost, replyLost];
    let runs = 0;
    const run = watch(locker.job('report', minutely).ring(() => runs++));
    await fixture.clock.advance(10_000);
    expect([run.state, runs]).toEqual(['done', 1]);
  });

  test('catchUp() runs the most recent missed tick if it is recent enough', async () => {
    const runs: number[] = [];
    const work = (): void => void runs.push(toMinutes(currentTick()));
    const startAndCatchUp = (withinMs: number) => startProcess().job('report', minutely).catchUp(withinMs, work);
    await fixture.clock.advance(1_000);
    // There is no job record yet, so no tick counts as missed.
    await startAndCatchUp(60 * MINUTE);
    expect(runs).toEqual([]);
    await fixture.clock.advance(5 * MINUTE);
    await startAndCatchUp(500);
    expect(runs).toEqual([]);
    await startAndCatchUp(MINUTE);
    await startAndCatchUp(MINUTE);
    expect(runs).toEqual([5]);
    expect(tickEvents).toEqual([['missed', 4, 4]]);
  });

  test('catchUp() runs an upcoming tick that the local timer has missed because the local clock is ahead', async () => {
    await fixture.clock.advance(MINUTE - 500);
    const job = startProcess(1_000).job('report', minutely);
    const ticks: number[] = [];
    const started = watch(job.catchUp(0, () => ticks.push(toMinutes(currentTick()))));
    await fixture.clock.advance(1_000);
    expect([started.state, ticks]).toEqual(['done', [1]]);
  });

  test('catchUp() takes over the unfinished run of a crashed process', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    void locker.job('report', minutely).ring(() => gate().opened);
    await fixture.clock.advance(10);
    kill(locker);
    let runs = 0;
    const late = watch(
      startProcess()
        .job('report', minutely)
        .catchUp(0, () => runs++),
    );
    await fixture.clock.advance(11_000);
    expect([late.state, runs]).toEqual(['done', 1]);
  });

  test('acquires the lock again if it was lost before the run could start', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    const { always } = locker.backend as FaultyBackend;
    always.replaceMark = always.renew = fails(new Error('connection lost'));
    const states: string[] = [];
    const run = watch(locker.job('report', minutely).ring(({ state }) => states.push(state)));
    await fixture.clock.advance(15_000);
    delete always.replaceMark;
    delete always.renew;
    await fixture.clock.advance(5_000);
    expect([run.state, states]).toEqual(['done', ['held']]);
  });

  test('runs the next tick even if no process survived to give up the previous tick', async () => {
    const processes = Array.from({ length: 3 }, () => startProcess());
    await fixture.clock.advance(MINUTE);
    for (const locker of processes) {
      void locker.job('report', minutely).ring(() => {
        kill(locker);
        return gate().opened;
      });
    }
    await fixture.clock.advance(2 * MINUTE);
    let runs = 0;
    await startProcess()
      .job('report', minutely)
      .ring(() => runs++);
    expect(runs).toBe(1);
  });

  test('retries recording a given-up tick after a backend error', async () => {
    await fixture.clock.advance(MINUTE);
    for (const locker of [startProcess(), startProcess(), startProcess()]) {
      void locker.job('report', minutely).ring(() => {
        kill(locker);
        return gate().opened;
      });
    }
    await fixture.clock.advance(45_000);
    const last = startProcess();
    (last.backend as FaultyBackend).next.replaceMark = [fails(new Error('connection lost'))];
    const ring = watch(last.job('report', minutely).ring(() => undefined));
    await fixture.clock.advance(5_000);
    expect(ring.state).toBe('done');
    expect(await startProcess().jobStatus('report')).toMatchObject({ lastRun: { outcome: 'givenUp' } });
  });

  test('a job first triggered after shutdown has started resolves without running', async () => {
    const [closed, steppedDown] = [startProcess(), startProcess()];
    await fixture.clock.advance(MINUTE);
    await closed.close();
    steppedDown.stepDown();
    let runs = 0;
    const triggers = [closed, steppedDown].map((locker) => watch(locker.job('report', minutely).ring(() => runs++)));
    await fixture.clock.advance(5_000);
    expect([runs, ...triggers.map(({ state }) => state)]).toEqual([0, 'done', 'done']);
    expect(warnings).toEqual([]);
  });

  test('records a finished run before closing the backend, even after the lease has expired', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    const { always } = locker.backend as FaultyBackend;
    void locker.job('report', minutely).ring(() => {
      always.replaceMark = always.renew = fails(new Error('connection lost'));
    });
    await fixture.clock.advance(15_000);
    delete always.replaceMark;
    const closed = watch(locker.close());
    await fixture.clock.advance(2_000);
    expect(closed.state).toBe('done');
    let runs = 0;
    await startProcess()
      .job('report', minutely)
      .ring(() => runs++);
    expect(runs).toBe(0);
  });

  test('takes over the run of a process that starts and crashes while the job record is being created', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    await fixture.clock.advance(MINUTE);
    (processB.backend as FaultyBackend).next.readMark = [delayReply(100)];
    let runs = 0;
    const start = watch(processB.job('report', minutely).catchUp(0, () => runs++));
    void processA.job('report', minutely).ring(() => {
      kill(processA);
      return gate().opened;
    });
    await fixture.clock.advance(15_000);
    expect([start.state, runs]).toEqual(['done', 1]);
  });

  test('retries creating the job record after a backend error', async () => {
    const locker = startProcess();
    (locker.backend as FaultyBackend).next.replaceMark = [fails(new Error('connection lost'))];
    const start = watch(locker.job('report', minutely).catchUp(0, () => undefined));
    await fixture.clock.advance(2_000);
    expect(start.state).toBe('done');
    expect((await startProcess().jobStatus('report')).nextDue).toBeInstanceOf(Date);
  });

  test('does not read the job record again for each pending tick that is already settled', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    const long = gate();
    for (let second = 1; second <= 100; second++) {
      await fixture.clock.advance(1_000);
      for (const locker of [processA, processB]) void locker.job('report', every(1_000)).ring(() => long.opened);
    }
    const backends = [processA, processB].map((locker) => locker.backend as FaultyBackend);
    const countReads = (): number => backends.reduce((sum, backend) => sum + backend.count('readMark'), 0);
    const before = countReads();
    long.open();
    await fixture.clock.advance(5_000);
    expect(countReads() - before).toBeLessThan(20);
  });

  test('`minHold` does not delay the takeover of an interrupted run', async () => {
    const [processA, processB] = [startProcess(), startProcess()];
    const ring = (locker: Locker, work: (lease: Lease) => unknown) =>
      watch(locker.job('report', minutely, { minHold: '30s' }).ring(work));
    await fixture.clock.advance(MINUTE);
    ring(processA, ({ signal }) => once(signal, 'abort'));
    await fixture.clock.advance(10);
    const second = ring(processB, () => undefined);
    processA.stepDown({ drain: 0 });
    await fixture.clock.advance(5_000);
    expect(second.state).toBe('done');
  });

  test('misses no tick when the timer drifts, as the timer of @Interval does', async () => {
    const locker = startProcess();
    const ticks: number[] = [];
    for (let ring = 0; ring < 120; ring++) {
      await fixture.clock.advance(1_010);
      void locker.job('report', every(1_000)).ring(() => ticks.push((currentTick().getTime() - start) / 1_000));
    }
    await fixture.clock.advance(100);
    const [first = 0] = ticks;
    expect(ticks).toEqual(ticks.map((_, i) => first + i));
  });

  test('counts a run as done if it never uses its signal and finishes during the drain', async () => {
    let runs = 0;
    const work = async (): Promise<void> => {
      runs++;
      await new Promise<void>((resolve) => void fixture.clock.setTimer(resolve, 2_000));
    };
    await fixture.clock.advance(MINUTE);
    void fixture.locker.job('report', minutely).ring(work);
    await fixture.clock.advance(1_000);
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(5_000);
    expect(closed.state).toBe('done');
    void fixture.createLocker().job('report', minutely).ring(work);
    await fixture.clock.advance(5_000);
    expect(runs).toBe(1);
  });

  test('reports an error from the callback even if the lease was lost first', async () => {
    const fault = new Error('callback failed');
    const backgroundErrors: unknown[] = [];
    const unsubscribeFromErrors = subscribeTo(lockChannels.trouble, ({ error }) => void backgroundErrors.push(error));
    await fixture.clock.advance(MINUTE);
    fixture.backend.always.renew = fails(new Error('connection lost'));
    const ring = watch(
      fixture.locker.job('report', minutely).ring(async ({ signal }) => {
        await once(signal, 'abort');
        throw fault;
      }),
    );
    await fixture.clock.advance(50_000);
    unsubscribeFromErrors();
    expect([...backgroundErrors, ring.error]).toContain(fault);
  });

  test('jobStatus() shows any process the last run and whether the job is overdue', async () => {
    await fixture.clock.advance(MINUTE + 100);
    const emptyStatus = { lastRun: undefined, running: undefined, nextDue: undefined, overdueMs: 0, failingMs: 0 };
    expect(await startProcess().jobStatus('report')).toEqual(emptyStatus);
    await startProcess()
      .job('report', minutely)
      .ring(() => fixture.clock.block(250));
    const at = (ms: number): Date => new Date(start + ms);
    expect(await startProcess().jobStatus('report')).toEqual({
      lastRun: expect.objectContaining({
        tick: at(MINUTE),
        startedAt: at(MINUTE + 100),
        endedAt: at(MINUTE + 350),
        outcome: 'done',
      }),
      running: undefined,
      nextDue: at(2 * MINUTE),
      overdueMs: 0,
      lastSuccess: at(MINUTE + 350),
      failingMs: 0,
      intervalMs: MINUTE,
    });
    await fixture.clock.advance(600 * MINUTE);
    expect((await startProcess().jobStatus('report')).overdueMs).toBe(599 * MINUTE + 350);
  });

  test('warns about the event loop and `lease` if a run blocks for longer than its lease', async () => {
    await fixture.clock.advance(MINUTE);
    const job = startProcess().job('report', minutely);
    await job.ring(() => fixture.clock.block(5_000));
    expect(warnings).toEqual([]);
    await fixture.clock.advance(MINUTE);
    await job.ring(() => fixture.clock.block(12_000));
    expect(warnings).toEqual([
      expect.stringMatching(
        /"report" lost its lock, because the event loop was blocked.* 11000 ms.*`lease` of 10000 ms/,
      ),
    ]);
  });

  test('does not blame the event loop if a long run loses its lease in a backend outage', async () => {
    await fixture.clock.advance(MINUTE);
    fixture.backend.always.renew = fails(new Error('connection lost'));
    const ring = watch(fixture.locker.job('report', minutely).ring(({ signal }) => once(signal, 'abort')));
    await fixture.clock.advance(20_000);
    expect([ring.state, warnings]).toEqual(['done', []]);
  });

  test('does not run a tick that passed while the timer was stopped', async () => {
    const job = startProcess().job('report', minutely);
    const ticks: number[] = [];
    const ring = () => watch(job.ring(() => ticks.push(toMinutes(currentTick()))));
    await fixture.clock.advance(MINUTE);
    ring();
    // The timer fires 10 ms before the backend's clock reaches the tick.
    await fixture.clock.advance(2 * MINUTE - 10);
    ring();
    await fixture.clock.advance(1_000);
    expect(ticks).toEqual([1, 3]);
  });

  test('keeps watching the job record only for the latest of many schedule changes', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    const change = async (times: number): Promise<number> => {
      for (let i = 0; i < times; i++) await locker.job('report', every((i % 2 ? 997 : 991) * MINUTE)).syncSchedule();
      return getEventListeners(locker.job('report', minutely).signal, 'abort').length;
    };
    const before = await change(2);
    expect(await change(12)).toBe(before);
  });

  describe('runNow()', () => {
    test('waits for a scheduled run in another process, and makes the next tick wait', async () => {
      const [jobA, jobB] = [startProcess().job('report', minutely), startProcess().job('report', minutely)];
      const events: string[] = [];
      const work = (name: string, ms: number) => async () => {
        events.push(`${name} starts tick ${toMinutes(currentTick())}`);
        await new Promise<void>((resolve) => void fixture.clock.setTimer(resolve, ms));
        events.push(`${name} ends`);
      };
      await fixture.clock.advance(MINUTE);
      void jobA.ring(work('scheduled', 30_000));
      await fixture.clock.advance(10);
      const forced = watch(jobB.runNow(work('forced', 45_000)));
      await fixture.clock.advance(MINUTE);
      void jobA.ring(work('scheduled', 1));
      await fixture.clock.advance(30_000);
      expect(forced.state).toBe('done');
      expect(events).toEqual([
        'scheduled starts tick 1',
        'scheduled ends',
        'forced starts tick 1',
        'forced ends',
        'scheduled starts tick 2',
        'scheduled ends',
      ]);
    });

    test('ends the wait as `wait` and `signal` say, and rejects a call from the job itself', async () => {
      await fixture.clock.advance(MINUTE);
      const job = startProcess().job('report', minutely);
      const work = jest.fn();
      expect(await failure(job.ring(() => job.runNow(work)))).toBeInstanceOf(LockUsageError);
      await startProcess().acquire('report');
      const controller = new AbortController();
      const calls = [{ wait: 0 }, { wait: 500 }, { signal: controller.signal }, {}].map((options) =>
        watch(job.runNow(work, options)),
      );
      await fixture.clock.advance(MINUTE);
      controller.abort();
      await fixture.clock.advance(10);
      job.stop();
      await fixture.clock.advance(10);
      const codes = calls.map(({ error }) => (error as { code?: string } | undefined)?.code);
      expect(codes).toEqual(['LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_ABORTED', 'LOCK_SHUTDOWN']);
      expect(work).not.toHaveBeenCalled();
    });

    test('throws and keeps the job record if a shutdown interrupts the run', async () => {
      await fixture.clock.advance(MINUTE);
      const job = startProcess().job('report', minutely);
      await failure(job.ring(() => Promise.reject(new Error('callback failed'))));
      const before = await fixture.locker.jobStatus('report');
      const forced = watch(job.runNow(({ signal }) => once(signal, 'abort')));
      await fixture.clock.advance(10);
      expect((await fixture.locker.jobStatus('report')).running).toBeDefined();
      job.stop();
      await fixture.clock.advance(10);
      expect(forced.error).toMatchObject({ code: 'LOCK_SHUTDOWN' });
      expect(await fixture.locker.jobStatus('report')).toEqual({ ...before, failingMs: 20 });
    });

    test('does not make the next tick report a takeover if its process dies after the tick was done', async () => {
      await fixture.clock.advance(MINUTE);
      const [dying, other] = [startProcess(), startProcess()];
      await other.job('report', minutely).ring(() => undefined);
      watch(dying.job('report', minutely).runNow(() => gate().opened));
      await fixture.clock.advance(10);
      kill(dying);
      await fixture.clock.advance(MINUTE);
      await other.job('report', minutely).ring(() => undefined);
      expect(tickEvents).toEqual([]);
    });

    test('throws LockLostError if a scheduled run has started after the lease was lost', async () => {
      await fixture.clock.advance(MINUTE);
      const ended = gate();
      fixture.backend.always.renew = fails(new Error('connection lost'));
      const forced = watch(fixture.locker.job('report', minutely).runNow(() => ended.opened));
      await fixture.clock.advance(MINUTE);
      await startProcess()
        .job('report', minutely)
        .ring(() => undefined);
      ended.open();
      await fixture.clock.advance(10);
      expect(forced.error).toBeInstanceOf(LockLostError);
      expect(toMinutes((await fixture.locker.jobStatus('report')).lastRun!.tick!)).toBe(2);
    });
  });

  test('rejects a recursive ring(), invalid options, currentTick() outside a run, and a backend without marks', async () => {
    const locker = startProcess();
    await fixture.clock.advance(MINUTE);
    const job = locker.job('report', minutely);
    const recursive = job.ring(() => job.ring(() => undefined));
    expect(await failure(recursive)).toBeInstanceOf(LockUsageError);
    expect(() => locker.job('report', minutely, { wait: 1 } as never)).toThrow(LockOptionsError);
    expect(() => currentTick()).toThrow(LockUsageError);
    Object.defineProperty(locker.backend, 'marks', { value: undefined });
    await fixture.clock.advance(MINUTE);
    expect(await failure(job.ring(() => undefined))).toBeInstanceOf(LockOptionsError);
  });
});
