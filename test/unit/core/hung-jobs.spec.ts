import {
  currentTick,
  every,
  type JobOptions,
  lockChannels,
  type Locker,
  LockLostError,
  type RunEvent,
  type TickEvent,
} from '../../../lib/core/index.js';
import type { JobWork } from '../../../lib/core/recipes/jobs/ticks/pending-ticks.js';
import { parseJobRecord } from '../../../lib/core/recipes/jobs/records/job-record.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { delayRequest, fails, type FaultyBackend, never } from '../../support/core/faulty-backend.js';
import { Fixture, gate, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

const SECOND = 1_000;
const MAX_HOLD = { maxHold: '1500ms' } as const;

let fixture: Fixture;
let start: number;
/** The ticks whose runs have started, in seconds after `start`. */
let started: number[];
let logs: string[];
let errors: unknown[];
let events: [what: string, second: number, count: number][];
let unsubscribe: () => void;

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  start = fixture.clock.wall();
  [started, logs, errors, events] = [[], [], [], []];
  unsubscribe = subscribeTo<TickEvent>(lockChannels.tick, ({ what, tick, count }) => {
    events.push([what, toSecond(tick), count]);
  });
});
afterEach(() => unsubscribe());

const toSecond = (time: Date | number): number => (Number(time) - start) / SECOND;
const sleep = (ms: number) => new Promise<void>((resolve) => void fixture.clock.setTimer(resolve, ms));
const throwAfter = (ms: number) => sleep(ms).then(() => Promise.reject(new Error('late')));
const readRecord = async () => parseJobRecord('job', (await fixture.real.marks.read('job')).text);
const findLogs = (text: string): string[] => logs.filter((line) => line.includes(text));
const startProcess = (): Locker =>
  fixture.createLocker({ heartbeat: false, logger: { warn: (line) => void logs.push(line) } });
const startProcesses = (count: number): Locker[] => Array.from({ length: count }, startProcess);

/** Runs `first` in the first run of the job, and nothing in the later ones. */
const inFirstRun =
  (first: JobWork): JobWork =>
  (lease) =>
    started.length === 1 ? first(lease) : undefined;

function ring(locker: Locker, options: JobOptions, work: JobWork, periodMs = SECOND): void {
  const ringing = locker.job('job', every(periodMs), options).ring((lease) => {
    started.push(toSecond(currentTick()));
    return work(lease);
  });
  ringing.catch((error: unknown) => errors.push(error));
}

/** Fires the timers of the processes at each of the next `count` seconds. */
async function tick(count: number, lockers: Locker[], options: JobOptions, work: JobWork): Promise<void> {
  for (let i = 0; i < count; i++) {
    await fixture.clock.advance(SECOND);
    for (const locker of lockers) ring(locker, options, work);
    await fixture.settle();
  }
}

describe('a run that hangs', () => {
  it('is left behind by the first tick after `maxHold`, with one log line', async () => {
    await tick(6, [startProcess()], MAX_HOLD, inFirstRun(never));

    expect(started).toEqual([1, 3, 4, 5, 6]);
    expect(findLogs('A run of the job')).toEqual([
      expect.stringMatching(/"job" has not ended after 2.* later ticks now run beside it/),
    ]);
    expect(errors).toEqual([]);
  });

  it('removes no process from a fleet', async () => {
    await tick(9, startProcesses(3), MAX_HOLD, () => (started.length <= 3 ? never() : undefined));

    expect(started.slice(-3)).toEqual([7, 8, 9]);
  });

  it('is left behind after `maxHold` if it has lost its lease earlier', async () => {
    const locker = startProcess();
    const { always } = locker.backend as FaultyBackend;
    always.renew = fails(new Error('connection lost'));
    await tick(5, [locker], { lease: '1s', maxHold: '2500ms' }, inFirstRun(never));

    expect(started).toEqual([1, 4, 5]);
  });

  it('is left behind if only a nested call hangs, which it has not awaited', async () => {
    const locker = startProcess();
    const work = inFirstRun(() => void locker.using('job', { reentrant: true }, never));
    await tick(4, [locker], MAX_HOLD, work);

    expect(started).toEqual([1, 3, 4]);
  });

  it("is not repeated in its own process by a timer that fires before the backend's clock reaches the tick", async () => {
    const locker = startProcess();
    await tick(1, [locker], MAX_HOLD, never);
    await fixture.clock.advance(2 * SECOND - 20);
    ring(locker, MAX_HOLD, never);
    await fixture.clock.advance(100);

    expect(started).toEqual([1, 3]);
  });

  it('releases its key after `maxHold` even if the job record cannot be changed', async () => {
    const locker = startProcess();
    await tick(1, [locker], MAX_HOLD, never);
    (locker.backend as FaultyBackend).always.replaceMark = never;
    await fixture.clock.advance(2_600);

    expect(await startProcess().tryAcquire('job')).toBeTruthy();
  });

  it('stops the ticks of a job without `maxHold`, and one log line says why after a minute', async () => {
    const lockers = [startProcess()];
    await tick(60, lockers, {}, never);
    expect(logs).toEqual([]);

    await tick(20, lockers, {}, never);
    expect(started).toEqual([1]);
    expect(findLogs("skips the job's ticks")).toEqual([expect.stringMatching(/Without `maxHold`.* revoke the lock/)]);
  });

  it('is not reported before the `warnAfter` of a job without `maxHold`', async () => {
    const lockers = [startProcess()];
    await tick(5, lockers, { warnAfter: '5s' }, never);
    expect(logs).toEqual([]);

    await tick(1, lockers, { warnAfter: '5s' }, never);
    expect(findLogs("skips the job's ticks")).toHaveLength(1);
  });

  it('gets no advice to revoke a lock that it has lost', async () => {
    const locker = startProcess();
    (locker.backend as FaultyBackend).always.renew = fails(new Error('connection lost'));
    await tick(4, [locker], { lease: '1s' }, never);

    expect(started).toEqual([1]);
    expect(findLogs("skips the job's ticks")).toEqual([expect.stringContaining('It has lost its lock, but without')]);
  });
});

describe('the ticks behind a run that hangs', () => {
  it.each(['this process', 'another process'])('do not accumulate if it hangs in %s', async (place) => {
    const [locker, other] = [startProcess(), startProcess()];
    const hung = gate();
    const work = inFirstRun(() => hung.opened);
    await tick(1, [place === 'this process' ? locker : other], {}, work);

    const job = locker.job('job', every(SECOND));
    const calls = [];
    for (let i = 0; i < 200; i++) {
      await fixture.clock.advance(SECOND);
      calls.push(watch(job.ring(() => started.push(toSecond(currentTick())))));
    }
    await fixture.settle();
    expect(calls.filter(({ state }) => state === 'pending').length).toBeLessThanOrEqual(10);

    hung.open();
    await fixture.clock.advance(900);
    expect([started, calls.every(({ state }) => state === 'done')]).toEqual([[1, 201], true]);
  });

  it('do not replace the tick of that run, whose caller gets its error', async () => {
    const lockers = [startProcess()];
    const [hung, error] = [gate(), new Error('late')];
    const lease = await startProcess().acquire('job');
    const work = inFirstRun(() => hung.opened.then(() => Promise.reject(error)));
    await tick(3, lockers, {}, work);
    await lease.release();
    await tick(30, lockers, {}, work);
    const [first] = started;
    hung.open();
    await fixture.clock.advance(900);

    expect([started, errors]).toEqual([[first, 33], [error]]);
    expect(first).toBeGreaterThan(1);
  });
});

describe('a job that always hangs', () => {
  const warnings = captureWarnings();

  it('has at most ten open runs, logs that limit, and resumes when one of them ends', async () => {
    const lockers = [startProcess()];
    const first = gate();
    const work = () => (started.length === 1 ? first.opened : never());
    await tick(60, lockers, MAX_HOLD, work);
    expect(started).toHaveLength(10);
    expect(findLogs("skips the job's ticks")).toEqual([expect.stringContaining('Ten runs of the job are still open')]);

    first.open();
    await tick(10, lockers, MAX_HOLD, work);
    expect(started.slice(10)).toEqual([61]);
    expect([warnings, errors]).toEqual([[], []]);
  });

  it.each([
    [1, MAX_HOLD],
    [4, { maxHold: '200ms' }],
  ] as const)('is overdue on %i processes with %j, until a run ends', async (count, options) => {
    const lockers = startProcesses(count);
    await tick(8, lockers, options, never);
    expect((await lockers[0]!.jobStatus('job')).overdueMs).toBe(7 * SECOND);

    await tick(2, lockers, options, () => undefined);
    expect((await lockers[0]!.jobStatus('job')).overdueMs).toBe(0);
  });

  it('reports each tick that did not run once', async () => {
    await tick(7, [startProcess()], MAX_HOLD, never);

    expect(events.filter(([what]) => what === 'merged')).toEqual([2, 4, 6].map((second) => ['merged', second, 1]));
  });
});

describe('a run that finishes after `maxHold`', () => {
  const warnings = captureWarnings();

  it.each([
    [1, 2_500],
    [1, 9_700],
    [3, 2_500],
    [3, 9_700],
  ])('counts as done on %i processes if it takes %i ms, and no tick is given up', async (count, ms) => {
    const lockers = startProcesses(count);
    const finished: number[] = [];
    const work = async (): Promise<void> => {
      await sleep(ms);
      finished.push(toSecond(currentTick()));
    };

    for (let second = 0; second < 25; second++) {
      await tick(1, lockers, MAX_HOLD, work);
      const { last } = await readRecord();
      const expected = finished.length > 0 ? [finished.at(-1), 'done'] : undefined;
      expect(last && [toSecond(last.tick!), last.outcome]).toEqual(expected);
    }
    expect(finished.length).toBeGreaterThan(5);
    expect(new Set(started).size).toBe(started.length);
    expect([warnings, errors, events.filter(([what]) => what === 'failed')]).toEqual([[], [], []]);
  });

  it.each([
    ['returns', () => undefined],
    ['throws', () => Promise.reject(new Error('late'))],
  ])('leaves the end of a later run in the record if it %s', async (_name, end) => {
    const late = gate();
    const work = inFirstRun(() => late.opened.then(end));
    await tick(4, [startProcess()], MAX_HOLD, work);
    const before = await readRecord();
    late.open();
    await fixture.settle();

    expect(toSecond(before.last!.tick!)).toBe(4);
    expect([await readRecord(), errors]).toEqual([before, []]);
  });

  it('does not change the record during a run without `maxHold`, which needs it unchanged', async () => {
    const [late, other] = [gate(), gate()];
    await tick(1, [startProcess()], MAX_HOLD, () => late.opened);
    await tick(2, [startProcess()], {}, () => other.opened);
    const before = await readRecord();
    late.open();
    await fixture.settle();
    expect(await readRecord()).toEqual(before);

    other.open();
    await fixture.settle();
    expect([started, errors]).toEqual([[1, 2, 3], []]);
  });

  it('does not fail a forced run whose start it has overtaken', async () => {
    const late = gate();
    await tick(1, [startProcess()], MAX_HOLD, () => late.opened);
    await fixture.clock.advance(2 * SECOND);
    const operator = startProcess();
    (operator.backend as FaultyBackend).next.replaceMark = [
      async (apply) => {
        late.open();
        await fixture.settle();
        return await apply();
      },
    ];
    await operator.job('job', every(SECOND)).runNow(() => started.push(toSecond(currentTick())));

    expect(started).toEqual([1, 3]);
  });

  it('lets a later run take back its attempt at a shutdown', async () => {
    const locker = startProcess();
    const late = gate();
    const work: JobWork = ({ signal }) =>
      started.length === 1 ? late.opened : new Promise((resolve) => signal.addEventListener('abort', resolve));
    await tick(3, [locker], MAX_HOLD, work);
    late.open();
    await fixture.settle();
    locker.stepDown({ drain: 0 });
    await fixture.clock.advance(1);
    await fixture.settle();

    expect(await readRecord()).toMatchObject({ last: { outcome: 'done' }, run: { attempt: 0 } });
  });

  it.each<[string, JobWork, object]>([
    ['end', () => undefined, { last: { outcome: 'done' } }],
    ['interruption', ({ signal }) => signal.aborted, { run: { attempt: 0 } }],
    ['error', () => Promise.reject(new Error('late')), { run: { isLate: false } }],
  ])('records its %s if the backend is about to close', async (_name, end, expected) => {
    const locker = startProcess();
    const late = gate();
    await tick(1, [locker], MAX_HOLD, (lease) => late.opened.then(() => end(lease)));
    await fixture.clock.advance(2 * SECOND);

    const { always } = locker.backend as FaultyBackend;
    Object.assign(always, { readMark: delayRequest(10), replaceMark: delayRequest(10) });
    locker.stepDown({ drain: 0 });
    await fixture.clock.advance(1);
    late.open();
    await fixture.settle();
    await Promise.all([locker.close(), fixture.clock.advance(SECOND)]);

    expect(await readRecord()).toMatchObject(expected);
  });

  describe('while other processes repeat its tick', () => {
    async function repeatTick(count: number, work: JobWork): Promise<void> {
      await fixture.clock.advance(60 * SECOND);
      for (const locker of startProcesses(count)) ring(locker, MAX_HOLD, work, 60 * SECOND);
      await fixture.clock.advance(20 * SECOND);
    }

    it('ends the repeats, and tells its caller that the tick has run twice', async () => {
      await repeatTick(5, () => (started.length === 1 ? sleep(2_500) : never()));

      expect(started).toEqual([60, 60]);
      expect((await readRecord()).last?.outcome).toBe('done');
      expect(errors).toMatchObject([{ code: 'LOCK_LOST', completed: true }]);
      expect(warnings).toEqual([]);
    });

    it('is repeated twice at most, and is done in the end', async () => {
      await repeatTick(5, () => sleep(10_000));

      expect(started).toEqual([60, 60, 60]);
      expect(warnings).toEqual([expect.stringContaining('was given up')]);
      expect(await startProcess().jobStatus('job')).toMatchObject({
        lastRun: { outcome: 'done' },
        running: undefined,
        overdueMs: 0,
        failingMs: 0,
      });
    });

    it.each([1, 2])('is overdue if it hangs on all %i processes', async (count) => {
      await repeatTick(count, never);

      expect(await startProcess().jobStatus('job')).toMatchObject({ lastRun: undefined, overdueMs: 20 * SECOND });
    });

    it.each([3, 5])('is given up once, and is overdue, if it hangs on three of %i processes', async (count) => {
      const outcomes: string[] = [];
      const stopListening = subscribeTo<RunEvent>(lockChannels.run, ({ outcome }) => void outcomes.push(outcome));
      await repeatTick(count, never);
      stopListening();

      const status = await startProcess().jobStatus('job');
      expect(status).toMatchObject({ lastRun: { outcome: 'givenUp' }, overdueMs: 20 * SECOND });
      expect(status.failingMs).toBeGreaterThan(10 * SECOND);
      expect([outcomes, events.filter(([what]) => what === 'failed')]).toEqual([['givenUp'], [['failed', 60, 1]]]);
      expect(warnings).toEqual([expect.stringMatching(/"job" was given up .* `maxHold`/)]);
    });

    const startInstance = () =>
      startProcess()
        .job('job', every(60 * SECOND), MAX_HOLD)
        .syncSchedule();

    it('is no longer shown as running once a process starts, if its tick is given up', async () => {
      await repeatTick(3, never);
      await startInstance();

      expect(await startProcess().jobStatus('job')).toMatchObject({
        lastRun: { outcome: 'givenUp' },
        running: undefined,
        nextDue: new Date(start + 120 * SECOND),
      });
    });

    it('is still shown as running once a process starts, if another attempt has done its tick', async () => {
      await repeatTick(3, () => (started.length === 1 ? sleep(10_000) : never()));
      await startInstance();

      expect(await startProcess().jobStatus('job')).toMatchObject({
        lastRun: { outcome: 'done' },
        running: { tick: new Date(start + 60 * SECOND) },
      });
    });

    it.each([
      ['1, start, 2, 3', ['rejects', 'rejects', 'resolves']],
      ['start, 1, 2, 3', ['rejects', 'rejects', 'resolves']],
      ['start, 2, 1, 3', ['rejects', 'rejects', 'resolves']],
      ['start, 3, 2, 1', ['resolves', 'rejects', 'rejects']],
    ])('rejects each repeated attempt if the attempts return and a process starts as %s', async (steps, expected) => {
      const ends = [gate(), gate(), gate()];
      const results: string[] = [];
      await repeatTick(3, () => ends[started.length - 1]!.opened);

      for (const step of steps.split(', ')) {
        if (step === 'start') {
          await startInstance();
          continue;
        }

        ends[Number(step) - 1]!.open();
        await fixture.settle();
        results.push(errors.pop() instanceof LockLostError ? 'rejects' : 'resolves');
      }

      expect([(await readRecord()).last?.outcome, results]).toEqual(['done', expected]);
    });

    it('lets the next tick start with its first attempt if all repeats hang', async () => {
      await repeatTick(5, never);
      await fixture.clock.advance(40 * SECOND);
      ring(startProcess(), MAX_HOLD, never, 60 * SECOND);
      await fixture.settle();

      expect(started).toEqual([60, 60, 60, 120]);
      expect([warnings.length, (await readRecord()).run?.attempt]).toEqual([1, 1]);
    });

    it('is done if its repeat has failed before it returns', async () => {
      await repeatTick(2, () => (started.length === 1 ? sleep(5_000) : throwAfter(100)));

      expect(started).toEqual([60, 60]);
      expect(await startProcess().jobStatus('job')).toMatchObject({ lastRun: { outcome: 'done' }, failingMs: 0 });
    });

    it('is no longer shown as running once its repeat has thrown late', async () => {
      await repeatTick(2, () => (started.length === 1 ? sleep(2_000) : throwAfter(2_000)));

      expect(started).toEqual([60, 60]);
      expect(await startProcess().jobStatus('job')).toMatchObject({ lastRun: { outcome: 'done' }, running: undefined });
    });

    it('stays done if its repeat throws in time', async () => {
      await repeatTick(2, () => (started.length === 1 ? sleep(2_000) : throwAfter(1_000)));

      expect((await readRecord()).last?.outcome).toBe('done');
    });

    it('stays done if its repeat throws during the next tick', async () => {
      await repeatTick(2, () => (started.length === 1 ? sleep(2_000) : throwAfter(59_000)));
      await fixture.clock.advance(40 * SECOND);
      ring(startProcess(), MAX_HOLD, never, 60 * SECOND);
      await fixture.clock.advance(SECOND);

      expect(started).toEqual([60, 60, 120]);
      expect((await readRecord()).last?.outcome).toBe('done');
    });

    it('replaces `givenUp`, which repeats that throw late still cause', async () => {
      await repeatTick(5, () => (started.length === 1 ? sleep(10_000) : throwAfter(2_000)));

      expect(started).toEqual([60, 60, 60]);
      expect(warnings).toHaveLength(1);
      expect((await readRecord()).last?.outcome).toBe('done');
    });
  });
});

it('does not start a forced run if another holder has started a run since it read the record', async () => {
  const locker = startProcess();
  const run = { id: 'other', tick: new Date(start), since: new Date(start), attempt: 1 };
  (locker.backend as FaultyBackend).next.replaceMark = [
    async (apply) => {
      await fixture.real.marks.replace('job', undefined, JSON.stringify({ run }));
      return await apply();
    },
  ];
  const running = locker.job('job', every(SECOND)).runNow(() => started.push(0));

  await expect(running).rejects.toMatchObject({ code: 'LOCK_LOST' });
  expect(started).toEqual([]);
});

describe('a job with `maxHold` that never succeeds', () => {
  const warnings = captureWarnings();

  it('is recorded as failed if its runs throw after a newer tick has started', async () => {
    const fault = new Error('late');
    await tick(4, [startProcess()], MAX_HOLD, () => sleep(2_500).then(() => Promise.reject(fault)));

    expect((await readRecord()).last?.outcome).toBe('failed');
    expect(events).toContainEqual(['failed', 1, 1]);
    expect(errors).toEqual([fault]);
  });

  it('is given up if its runs stop at `maxHold`', async () => {
    const work: JobWork = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject));
    await tick(6, [startProcess()], MAX_HOLD, work);

    expect((await readRecord()).last?.outcome).toBe('givenUp');
    expect(warnings).toHaveLength(1);
  });

  it('is given up if its processes die, and are replaced only after `maxHold` and a newer tick', async () => {
    for (let i = 0; i < 4; i++) {
      const locker = startProcess();
      await tick(1, [locker], { lease: '2s', ...MAX_HOLD }, () => {
        const { always } = locker.backend as FaultyBackend;
        Object.assign(always, { renew: never, release: never, replaceMark: never });
        return never();
      });
      await fixture.clock.advance(2 * SECOND);
    }

    expect((await readRecord()).last?.outcome).toBe('givenUp');
    expect(warnings).toHaveLength(1);
  });

  it('is given up if its processes die before `maxHold`', async () => {
    const lockers = startProcesses(4);
    const options = { lease: '1500ms', maxHold: '1m' } as const;
    const crashIn = (locker: Locker) => () => {
      if (started.length > 3) return never();
      Object.assign((locker.backend as FaultyBackend).always, { renew: never, release: never });
      return never();
    };
    for (let second = 0; second < 7; second++) {
      await fixture.clock.advance(SECOND);
      for (const locker of lockers) ring(locker, options, crashIn(locker));
    }

    expect((await readRecord()).last?.outcome).toBe('givenUp');
  });
});
