// The memory backend imitates a server that loses its marks and keeps its locks. `redis-jobs.spec.ts` restarts real servers.
import { createServerChangeReporter } from '../../../lib/core/backend/server-changes.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import { currentTick, every, type JobOptions, type JobWork, Locker } from '../../../lib/core/index.js';
import { getCatalogueKey, JOB_REVISION_KEY } from '../../../lib/core/operations/record-keys.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { fails, FaultyBackend, never } from '../../support/core/faulty-backend.js';
import { failure, Fixture, gate, watch } from '../../support/core/fixture.js';

const HOUR = 3_600_000;
const POLL_MS = 5_000;
const REASON = { reason: 'Migrating the ledger' };
const KEY = 'settle';
const MARKS = [KEY, getJobFactsKey(KEY), getCatalogueKey(0), JOB_REVISION_KEY];

let fixture: Fixture;
let start: number;
/** The ticks whose runs have started, in hours after `start`. */
let started: number[];
/** Each tells one process that it has reached a new server. */
let reporters: (() => void)[];

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  start = fixture.clock.wall();
  [started, reporters] = [[], []];
});

const getJob = (locker: Locker, options?: JobOptions) => locker.job(KEY, every(HOUR), options);
const getBackend = (locker: Locker) => locker.backend as FaultyBackend;
const getStatus = () => fixture.locker.jobStatus(KEY);
const at = (hours: number) => new Date(start + hours * HOUR);
const record: JobWork = () => void started.push((Number(currentTick()) - start) / HOUR);

function connect(): Locker {
  const backend = new FaultyBackend(fixture.clock, fixture.real);
  reporters.push(createServerChangeReporter(backend));
  return new Locker(backend, { clock: fixture.clock, heartbeat: false, logger: { warn: () => undefined } });
}

async function startProcess(): Promise<Locker> {
  const locker = connect();
  await getJob(locker).catchUp(HOUR, record);
  await fixture.clock.advance(0);
  return locker;
}

/** Calls the job from a process that exits afterwards, such as the command line. */
async function runCommand<T>(command: (locker: Locker) => Promise<T>): Promise<T> {
  const locker = connect();
  const result = await command(locker);
  await locker.close();
  return result;
}

const advanceToTick = () => fixture.clock.advance(HOUR - ((fixture.clock.wall() - start) % HOUR));

async function tick(...lockers: Locker[]): Promise<void> {
  await advanceToTick();
  const ringing = watch(Promise.all(lockers.map((locker) => getJob(locker).ring(record))));
  await fixture.clock.advance(1_000);
  expect(ringing.state).toBe('done');
}

const takeSnapshot = () => Promise.all(MARKS.map(async (key) => (await fixture.real.marks.read(key)).text));

/** Replaces all marks by those of the snapshot. No process is told. */
async function loseData(snapshot: (string | undefined)[] = []): Promise<void> {
  for (const [index, text] of (await takeSnapshot()).entries()) {
    const kept = snapshot[index];
    await fixture.real.marks.replace(MARKS[index]!, text, kept ?? 'gone', kept === undefined ? 0 : undefined);
  }
}

async function reconnect(): Promise<void> {
  for (const report of reporters) report();
  await fixture.clock.advance(0);
}

async function restart(snapshot?: (string | undefined)[]): Promise<void> {
  await loseData(snapshot);
  await reconnect();
}

async function readHistoryLostAt(): Promise<unknown> {
  const { text = '{}' } = await fixture.real.marks.read(getJobFactsKey(KEY));
  return (JSON.parse(text) as { historyLostAt?: number }).historyLostAt;
}

describe('the schedule of a job', () => {
  it('is restored at once, so that a missed tick becomes overdue', async () => {
    const locker = await startProcess();
    await tick(locker);
    await restart();

    const restored = { key: KEY, nextDue: at(2), intervalMs: HOUR, overdueMs: 0, lastRun: undefined };
    expect(await fixture.locker.jobs()).toMatchObject([restored]);
    expect(await readHistoryLostAt()).toBe(fixture.clock.wall());

    await locker.close();
    await advanceToTick();
    await fixture.clock.advance(700);
    expect((await getStatus()).overdueMs).toBe(700);
  });

  it.each([
    ['loses its data', false],
    ['loads a snapshot', true],
  ])('is restored at the next poll if the backend %s unannounced, and no tick is repeated', async (_, hasSnapshot) => {
    const locker = await startProcess();
    // This snapshot has no revision yet. One with the current revision goes unnoticed.
    const snapshot = hasSnapshot ? await takeSnapshot() : [];
    await tick(locker);
    await loseData(snapshot);
    await fixture.clock.advance(POLL_MS);
    expect(await fixture.locker.jobs()).toMatchObject([{ nextDue: at(2), overdueMs: 0 }]);

    await startProcess();

    expect(started).toEqual([1]);
  });

  it('is restored over a snapshot that was taken during a run', async () => {
    const locker = await startProcess();
    await advanceToTick();
    let snapshot: (string | undefined)[] = [];
    await getJob(locker).ring(async () => (snapshot = await takeSnapshot()));
    await restart(snapshot);
    await startProcess();

    expect(started).toEqual([]);
    expect(await getStatus()).toMatchObject({ running: undefined, nextDue: at(2) });
  });

  it('is left to a run that has started since the loss', async () => {
    const locker = await startProcess();
    await tick(locker);
    await advanceToTick();
    await loseData();
    const end = gate();
    const running = getJob(locker).ring(() => end.opened);
    await fixture.settle();
    await reconnect();
    expect((await getStatus()).running?.tick).toEqual(at(2));

    end.open();
    await running;
  });

  it('still has the tick that became due before the restore', async () => {
    const locker = await startProcess();
    await advanceToTick();
    await fixture.clock.advance(1_000);
    await restart();
    await getJob(locker).ring(record);

    expect(started).toEqual([1]);
  });

  it('is restored after the new server has failed at first', async () => {
    const locker = await startProcess();
    await tick(locker);
    const down = fails(new Error('LOADING'));
    const { always } = getBackend(locker);
    always.readMark = (apply, clock, call) => (call.key === JOB_REVISION_KEY ? apply() : down(apply, clock, call));
    await restart();
    delete always.readMark;
    await fixture.clock.advance(POLL_MS);

    expect(await fixture.locker.jobs()).toMatchObject([{ nextDue: at(2) }]);
  });

  it('is not restored by a process whose timer is stopped', async () => {
    getJob(await startProcess()).setTimerCheck(() => true);
    await restart();

    expect((await getStatus()).nextDue).toBeUndefined();
  });

  it('has no lost history if the new server has kept its data', async () => {
    await startProcess();
    await reconnect();
    await fixture.clock.advance(2 * POLL_MS);

    expect(await readHistoryLostAt()).toBeUndefined();
  });

  it('has lost its history if a new process has created the record first', async () => {
    await tick(await startProcess());
    await loseData();
    await startProcess();
    await reconnect();

    expect(await readHistoryLostAt()).toBe(fixture.clock.wall());
  });

  it('costs one request per poll while nothing changes, however many jobs there are', async () => {
    const locker = connect();
    await Promise.all(Array.from({ length: 50 }, (_, i) => locker.job(`tenant ${i}`, every(HOUR)).syncSchedule()));
    await fixture.clock.advance(POLL_MS);
    const { calls } = getBackend(locker);
    calls.length = 0;
    await fixture.clock.advance(4 * POLL_MS);

    expect(calls.map(({ operation, key }) => [operation, key])).toEqual(Array(4).fill(['readMark', JOB_REVISION_KEY]));
  });
});

describe('the last result of a job', () => {
  const ERROR = new Error('The bank is down');
  const fail: JobWork = () => Promise.reject(ERROR);
  const UNKNOWN = { lastRun: undefined, failingMs: 0, historyLostAt: expect.any(Date) };

  async function runTick(locker: Locker, work: JobWork, options?: JobOptions): Promise<void> {
    await advanceToTick();
    watch(getJob(locker, options).ring(work));
    await fixture.clock.advance(1_000);
  }

  async function runNow(locker: Locker, work: JobWork): Promise<void> {
    watch(getJob(locker).runNow(work));
    await fixture.clock.advance(1_000);
  }

  /** Returns a snapshot from before the tick. */
  async function giveUpTick(work: JobWork): Promise<(string | undefined)[]> {
    allowWarnings(/was given up for this tick/);
    const lockers = [await startProcess(), await startProcess(), await startProcess()];
    const snapshot = await takeSnapshot();
    await advanceToTick();
    for (const locker of lockers) watch(getJob(locker, { maxHold: '1s' }).ring(work));
    await fixture.clock.advance(10_000);
    expect((await getStatus()).lastRun?.outcome).toBe('givenUp');
    return snapshot;
  }

  it('is unknown after each loss of a tick, until the next run', async () => {
    const locker = await startProcess();

    for (let losses = 0; losses < 2; losses++) {
      await runTick(locker, fail);
      expect((await getStatus()).lastRun?.outcome).toBe('failed');

      const snapshot = await takeSnapshot();
      await runTick(locker, record);
      await restart(snapshot);
      expect(await getStatus()).toMatchObject(UNKNOWN);
    }
  });

  it('stays known if the new server has kept its data', async () => {
    const locker = await startProcess();
    await runTick(locker, record);
    await runNow(locker, fail);
    await reconnect();

    expect(await getStatus()).toMatchObject({ lastRun: { outcome: 'failed' }, historyLostAt: undefined });
  });

  it('stays known if a success has replaced the failure of a later attempt, and the new server has kept its data', async () => {
    const [first, second] = [await startProcess(), await startProcess()];
    const options = { maxHold: '5m' } as const;
    const end = gate();
    await runTick(first, () => end.opened, options);

    // The first attempt returns in time, but cannot record that until the second one has failed.
    const { always } = getBackend(first);
    always.replaceMark = always.renew = fails(new Error('ECONNRESET'));
    end.open();
    const repeat = watch(getJob(second, options).ring(fail));
    while (repeat.state === 'pending') await fixture.clock.advance(1_000);
    expect((await getStatus()).lastRun?.outcome).toBe('failed');

    delete always.replaceMark;
    await fixture.clock.advance(60_000);
    expect((await getStatus()).lastRun?.outcome).toBe('done');
    await reconnect();

    expect(await getStatus()).toMatchObject({ lastRun: { outcome: 'done' }, historyLostAt: undefined });
  });

  it('is the success of a repeat that returns in time, although its start is lost', async () => {
    const [first, second] = [await startProcess(), await startProcess()];
    const [firstEnd, secondEnd] = [gate(), gate()];
    const options = { maxHold: '10s' } as const;
    await runTick(first, () => firstEnd.opened, options);
    const snapshot = await takeSnapshot();
    const repeat = watch(getJob(second, options).ring(() => secondEnd.opened));
    await fixture.clock.advance(15_000);
    await restart(snapshot);

    for (const end of [firstEnd, secondEnd]) {
      end.open();
      await fixture.settle();
    }

    expect(repeat.state).toBe('done');
    expect((await getStatus()).lastRun?.startedAt.getTime()).toBeGreaterThan(start + HOUR);
  });

  it('is the older result if a forced run of the same tick is lost', async () => {
    const locker = await startProcess();
    await runTick(locker, fail);
    const snapshot = await takeSnapshot();
    await runNow(locker, record);
    await restart(snapshot);

    expect((await getStatus()).lastRun?.outcome).toBe('failed');
  });

  it('is the older result if the late success of a tick that was given up is lost', async () => {
    const end = gate();
    await giveUpTick(() => end.opened);
    const snapshot = await takeSnapshot();
    end.open();
    await fixture.clock.advance(1_000);
    expect((await getStatus()).lastRun?.outcome).toBe('done');
    await restart(snapshot);

    expect((await getStatus()).lastRun?.outcome).toBe('givenUp');
  });

  it('stays known if only the start of the next run is lost, which is not denied', async () => {
    const locker = await startProcess();
    await runTick(locker, fail);
    const snapshot = await takeSnapshot();
    await runTick(locker, never, { maxHold: '1s' });
    await fixture.clock.advance(2 * HOUR);
    await restart(snapshot);

    expect((await fixture.locker.jobs())[0]?.states).toMatchObject([
      { code: 'overdue', reason: expect.stringContaining('a run may have started'), advice: undefined },
      { code: 'failing', ageMs: 3 * HOUR + 1_000, advice: undefined },
    ]);
  });

  it('does not continue a series of failures that a lost run may have ended', async () => {
    const locker = await startProcess();
    await runTick(locker, fail);
    const snapshot = await takeSnapshot();
    await runTick(locker, record);
    await restart(snapshot);
    await runTick(locker, fail);
    await runTick(locker, fail);

    expect((await getStatus()).failingMs).toBe(HOUR + 1_000);
  });

  it.each([
    ['restarts empty', false],
    ['loads a snapshot', true],
  ])('is unknown, and the job stays overdue, if a tick was given up and the backend %s', async (_, hasSnapshot) => {
    const snapshot = await giveUpTick(never);
    await restart(hasSnapshot ? snapshot : []);
    await fixture.clock.advance(HOUR);

    expect(await fixture.locker.jobs()).toMatchObject([
      { ...UNKNOWN, nextDue: at(1), states: [{ code: 'overdue', advice: undefined }] },
    ]);
  });

  it('costs a paused job no further requests once it is lost', async () => {
    const locker = await startProcess();
    await runTick(locker, record);
    await locker.pauseJob(KEY, REASON);

    async function countRequests(): Promise<number> {
      const { calls } = getBackend(locker);
      await fixture.clock.advance(60_000);
      calls.length = 0;
      await fixture.clock.advance(180_000);
      return calls.length;
    }

    const before = await countRequests();
    await restart();

    expect(await countRequests()).toBe(before);
  });
});

describe('a paused job', () => {
  async function expectPausedThroughTick(locker: Locker, since: Date): Promise<void> {
    await tick(locker);
    expect(started).toEqual([]);
    expect(await getStatus()).toMatchObject({ paused: { ...REASON, since }, overdueMs: 0 });
  }

  it('stays paused if its process has learned of the pause from a poll', async () => {
    const locker = await startProcess();
    await fixture.clock.advance(POLL_MS);
    await runCommand((cli) => cli.pauseJob(KEY, REASON));
    await fixture.clock.advance(POLL_MS);
    await restart();

    await expectPausedThroughTick(locker, new Date(start + POLL_MS));
  });

  it('stays paused if the data is lost right after its own process has paused it', async () => {
    const locker = await startProcess();
    await locker.pauseJob(KEY, REASON);
    await restart();

    await expectPausedThroughTick(locker, at(0));
  });

  it('stays paused if only a process without the job knows of the pause', async () => {
    await (await startProcess()).close();
    await connect().pauseJob(KEY, REASON);
    await fixture.clock.advance(HOUR / 2);
    await restart();

    await expectPausedThroughTick(await startProcess(), at(0));
  });

  it('stays paused if the server loads a snapshot with an earlier, ended pause', async () => {
    const locker = await startProcess();
    await runCommand((cli) => cli.pauseJob(KEY, { reason: 'Earlier' }));
    await runCommand((cli) => cli.resumeJob(KEY));
    await fixture.clock.advance(POLL_MS);
    const snapshot = await takeSnapshot();
    await runCommand((cli) => cli.pauseJob(KEY, REASON));
    await fixture.clock.advance(POLL_MS);
    await restart(snapshot);

    await expectPausedThroughTick(locker, new Date(start + POLL_MS));
  });
});

describe('a resumed job', () => {
  async function startPaused(): Promise<Locker> {
    const locker = await startProcess();
    await runCommand((cli) => cli.pauseJob(KEY, REASON));
    await fixture.clock.advance(POLL_MS);
    return locker;
  }

  it.each([
    ['loses its data', false],
    ['loads a snapshot with the pause', true],
  ])('stays resumed if the server %s', async (_, hasSnapshot) => {
    const locker = await startPaused();
    const snapshot = hasSnapshot ? await takeSnapshot() : [];
    await runCommand((cli) => cli.resumeJob(KEY));
    await fixture.clock.advance(POLL_MS);
    await restart(snapshot);
    await tick(locker);

    expect(started).toEqual([1]);
  });

  it('stays resumed if a failover undoes the resumption before any poll has seen it', async () => {
    const locker = await startProcess();
    const operator = connect();
    await operator.pauseJob(KEY, REASON);
    await fixture.clock.advance(POLL_MS);
    const snapshot = await takeSnapshot();
    await operator.resumeJob(KEY);
    await loseData(snapshot);
    await tick(locker);

    expect(started).toEqual([1]);
  });

  it.each(['first', 'last'])('stays resumed if the only process that knows it reconnects %s', async (position) => {
    const locker = await startPaused();
    await connect().resumeJob(KEY);
    await loseData();

    for (const report of position === 'first' ? reporters.toReversed() : reporters) {
      report();
      await fixture.clock.advance(0);
    }

    await tick(locker);
    expect(started).toEqual([1]);
  });

  it.each([
    [false, [1, 2]],
    [true, [2]],
  ])('stays resumed if the pause was missing at the time, with `skip: %s`', async (skip, ticks) => {
    const locker = await startPaused();
    await tick(locker);
    await loseData((await takeSnapshot()).with(MARKS.indexOf(getJobFactsKey(KEY)), undefined));
    await runCommand((cli) => cli.resumeJob(KEY, { skip }));
    await fixture.clock.advance(POLL_MS);
    await tick(locker);

    expect(started).toEqual(ticks);
  });

  it('is no longer polled by a process that does not run it', async () => {
    await (await startPaused()).close();
    await connect().resumeJob(KEY);

    expect((await fixture.countLeaks()).timers).toBe(0);
  });

  it('leaves nothing behind if its key is misspelt', async () => {
    await startProcess();
    const operator = connect();

    expect(await failure(operator.resumeJob('setle'))).toMatchObject({ code: 'LOCK_USAGE' });
    await fixture.clock.advance(POLL_MS);
    expect(getBackend(operator).count('replaceMark')).toBe(0);
  });
});

describe('a backend other than Redis, which is not polled', () => {
  async function startUnpolledProcess(): Promise<Locker> {
    const locker = fixture.createLocker({ heartbeat: false, logger: { warn: () => undefined } });
    await getJob(locker).catchUp(HOUR, record);
    await fixture.clock.advance(POLL_MS);
    return locker;
  }

  it('has the job again after its next tick, and lists it within an hour', async () => {
    const locker = await startUnpolledProcess();
    await loseData();
    await tick(locker);
    await fixture.clock.advance(POLL_MS);

    expect(await fixture.locker.jobs()).toMatchObject([{ nextDue: at(2), lastRun: { tick: at(1) } }]);
  });

  it('gets a pause back from a process that has left out a tick because of it', async () => {
    const locker = await startUnpolledProcess();
    await runCommand((cli) => cli.pauseJob(KEY, REASON));
    await tick(locker);
    await loseData();
    await fixture.clock.advance(POLL_MS);

    expect((await getStatus()).paused).toMatchObject(REASON);
  });

  it('gets a pause back at the next tick of the process that has set it', async () => {
    const locker = await startUnpolledProcess();
    await locker.pauseJob(KEY, REASON);
    await fixture.clock.advance(POLL_MS);
    await loseData();
    await tick(locker);

    expect([started, (await getStatus()).paused]).toMatchObject([[], REASON]);
  });
});

describe('a forgotten job', () => {
  it('is neither polled nor restored by the process that has paused it', async () => {
    await (await startProcess()).close();
    const operator = connect();
    await operator.pauseJob(KEY, REASON);
    await operator.forgetJob(KEY);
    await restart();

    expect((await fixture.countLeaks()).timers).toBe(0);
    expect(await takeSnapshot()).toEqual(MARKS.map(() => undefined));
  });

  it('keeps its pause in a process that still runs it', async () => {
    const locker = await startProcess();
    await locker.pauseJob(KEY, REASON);
    await locker.forgetJob(KEY);
    await restart();

    expect((await getStatus()).paused).toMatchObject(REASON);
  });
});

describe('a run that keeps its lock while the backend loses its start', () => {
  const losses: [string, (snapshot: (string | undefined)[]) => Promise<unknown>][] = [
    ['nobody notices', () => loseData()],
    ['the record is restored', () => restart()],
    ['a snapshot is loaded', (snapshot) => loseData(snapshot)],
    ['a new process creates the record', () => loseData().then(startProcess)],
  ];

  describe.each<[string, JobOptions]>([
    ['a job', {}],
    ['a job with maxHold', { maxHold: '1m' }],
  ])('of %s', (_, options) => {
    it.each(losses)('is recorded and not repeated if %s', async (_name, lose) => {
      const [locker, standby] = [await startProcess(), await startProcess()];
      await advanceToTick();
      const snapshot = await takeSnapshot();
      const end = gate();
      const running = watch(getJob(locker, options).ring((lease) => end.opened.then(() => record(lease))));
      await fixture.settle();
      const waiting = watch(getJob(standby, options).ring(record));
      await fixture.clock.advance(100);
      await lose(snapshot);
      end.open();
      await fixture.clock.advance(1_000);

      expect([running.state, waiting.state, started]).toEqual(['done', 'done', [1]]);
      expect(await getStatus()).toMatchObject({ lastRun: { tick: at(1), outcome: 'done' }, nextDue: at(2) });
    });
  });

  it('of once() returns its result, and is remembered for `keep`', async () => {
    const once = () => fixture.locker.once(KEY, { keep: '1m' }, () => loseData().then(() => 'seeded'));

    await expect(once()).resolves.toBe('seeded');
    await expect(once()).resolves.toBeUndefined();
    await fixture.clock.advance(60_001);
    await expect(once()).resolves.toBe('seeded');
  });

  it('of once() is recorded under both spellings of an upper-case ID', async () => {
    const given = 'order:3F2504E0-4F89-41D3-9A0C-0305E82C3301';
    const keys = [given, given.toLowerCase()];
    const readAll = () => Promise.all(keys.map(async (key) => (await fixture.real.marks.read(key)).text));

    const result = await fixture.locker.once(given, async () => {
      for (const [index, text] of (await readAll()).entries())
        await fixture.real.marks.replace(keys[index]!, text, 'gone', 0);
      return 'shipped';
    });

    expect(result).toBe('shipped');
    for (const text of await readAll()) expect(text).toContain('"outcome":"done"');
  });

  it('of once() is recorded over a snapshot with an earlier attempt', async () => {
    await failure(fixture.locker.once(KEY, () => Promise.reject(new Error('Not yet'))));
    const snapshot = await takeSnapshot();
    await fixture.clock.advance(1_000);

    await expect(fixture.locker.once(KEY, () => loseData(snapshot).then(() => 'seeded'))).resolves.toBe('seeded');
    await expect(connect().once(KEY, () => 'again')).resolves.toBeUndefined();
  });
});

describe('once() that loses both its lock and its start', () => {
  async function startAndLose() {
    const end = gate();
    const running = failure(fixture.locker.once(KEY, () => end.opened));
    await fixture.settle();
    fixture.backend.always.renew = never;
    await fixture.clock.advance(11_000);
    await loseData();
    return () => (end.open(), running);
  }

  it('reports the loss, but is not repeated', async () => {
    const finish = await startAndLose();

    expect(await finish()).toMatchObject({ code: 'LOCK_LOST', completed: true });
    await expect(connect().once(KEY, () => 'again')).resolves.toBeUndefined();
  });

  it('leaves the record to an attempt that has started since', async () => {
    const finish = await startAndLose();
    void connect().once(KEY, never);
    await fixture.settle();

    expect(await finish()).toMatchObject({ code: 'LOCK_LOST' });
    expect(await getStatus()).toMatchObject({ lastRun: undefined, running: { startedAt: new Date(start + 11_000) } });
  });
});
