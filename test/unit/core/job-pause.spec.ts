import {
  currentTick,
  every,
  type JobWork,
  lockChannels,
  type Locker,
  LockUsageError,
  type TickEvent,
} from '../../../lib/core/index.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { fails, type FaultyBackend, never } from '../../support/core/faulty-backend.js';
import { failure, Fixture, gate, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

const MINUTE = 60_000;
const POLL_MS = 5_000;
const REASON = { reason: 'Migrating the ledger' };

const warnings = captureWarnings();

let fixture: Fixture;
let start: number;
/** The ticks whose runs have started, in minutes after `start`. */
let started: number[];
let logs: string[];
let events: string[];
let unsubscribe: () => void;
/** A process without the job, such as the command line. */
let operator: Locker;

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  operator = fixture.locker;
  start = fixture.clock.wall();
  [started, logs, events] = [[], [], []];
  unsubscribe = subscribeTo<TickEvent>(lockChannels.tick, ({ what }) => void events.push(what));
});
afterEach(() => unsubscribe());

const getJob = (locker: Locker) => locker.job('settle', every(MINUTE));
const recorded =
  (work: JobWork = () => undefined): JobWork =>
  (lease) => {
    started.push((Number(currentTick()) - start) / MINUTE);
    return work(lease);
  };

async function startProcess(work?: JobWork): Promise<Locker> {
  const locker = fixture.createLocker({ heartbeat: false, logger: { warn: (line) => void logs.push(line) } });
  await getJob(locker).catchUp(0, recorded(work));
  return locker;
}

/** Fires the timers of the processes at each of the next `count` full minutes, and waits for their calls. */
async function tick(count: number, lockers: Locker[]): Promise<void> {
  for (let i = 0; i < count; i++) {
    await fixture.clock.advance(MINUTE - ((fixture.clock.wall() - start) % MINUTE));
    const ringing = lockers.map((locker) => watch(getJob(locker).ring(recorded())));
    await fixture.clock.advance(1_000);
    expect(ringing.map(({ state }) => state)).toEqual(lockers.map(() => 'done'));
  }
}

describe('a paused job', () => {
  it('runs in no process, and each process logs that once', async () => {
    const lockers = [await startProcess(), await startProcess()];
    await tick(1, lockers);
    await expect(operator.pauseJob('settle', REASON)).resolves.toBe(true);
    await tick(3, lockers);

    expect(started).toEqual([1]);
    const line = expect.stringContaining('The job "settle" is paused, with the reason "Migrating the ledger"');
    expect(logs).toEqual([line, line]);
  });

  it('shows as paused instead of overdue, and is overdue only from its resumption', async () => {
    await (await startProcess()).close();
    await operator.pauseJob('settle', REASON);
    await fixture.clock.advance(10 * MINUTE);

    const paused = { paused: { since: new Date(start), ...REASON }, overdueMs: 0 };
    expect(await operator.jobStatus('settle')).toMatchObject(paused);

    await operator.resumeJob('settle');
    await fixture.clock.advance(700);
    expect(await operator.jobStatus('settle')).toMatchObject({ paused: undefined, overdueMs: 700 });
  });

  it('lets its current run finish, and keeps the pause afterwards', async () => {
    const locker = await startProcess();
    const end = gate();
    await fixture.clock.advance(MINUTE);
    const running = getJob(locker).ring(recorded((lease) => end.opened.then(() => lease.signal.throwIfAborted())));
    await fixture.settle();
    await operator.pauseJob('settle', REASON);
    end.open();
    await running;

    expect(await operator.jobStatus('settle')).toMatchObject({ lastRun: { outcome: 'done' }, paused: REASON });
  });

  it('is not taken over from a dead process until it is resumed', async () => {
    const [dying, standby] = [await startProcess(), await startProcess()];
    await fixture.clock.advance(MINUTE);
    void getJob(dying).ring(recorded(never));
    await fixture.settle();
    const waiting = watch(getJob(standby).ring(recorded()));
    await operator.pauseJob('settle', REASON);
    (dying.backend as FaultyBackend).always.renew = never;
    await fixture.clock.advance(30_000);
    expect([started, waiting.state]).toEqual([[1], 'done']);

    await operator.resumeJob('settle');
    await fixture.clock.advance(POLL_MS);
    expect(started).toEqual([1, 1]);
  });

  it('is run by runNow(), which settles the tick and leaves the pause', async () => {
    const locker = await startProcess();
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);
    await getJob(locker).runNow(recorded());
    expect((await operator.jobStatus('settle')).paused).toMatchObject(REASON);

    await operator.resumeJob('settle');
    await fixture.clock.advance(2 * POLL_MS);
    expect(started).toEqual([1]);
  });

  it('does not run while its facts cannot be read', async () => {
    const locker = await startProcess();
    await fixture.real.marks.replace(getJobFactsKey('settle'), (await readFacts()).text, '{"v":2}');
    await fixture.clock.advance(MINUTE);

    void getJob(locker).ring(recorded());
    await fixture.clock.advance(5_000);
    expect(started).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining('is invalid, or comes from a newer release')]);
  });

  it.each(['a poll', 'a tick'])('stays paused if %s finds that the backend has lost the pause', async (finder) => {
    const locker = await startProcess();
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);
    await loseFacts();
    if (finder === 'a tick') await getJob(locker).ring(recorded());
    await tick(2, [locker]);

    expect(started).toEqual([]);
    expect((await operator.jobStatus('settle')).paused).toEqual({ since: new Date(start), ...REASON });

    await operator.resumeJob('settle');
    await fixture.clock.advance(POLL_MS);
    await loseFacts();
    await tick(1, [locker]);
    expect(started).toEqual([3, 4]);
  });

  it('is watched again from its next tick after a poll has failed with a permanent error', async () => {
    const locker = await startProcess();
    const backend = locker.backend as FaultyBackend;
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);
    backend.always.readMark = fails(new LockUsageError('The user may not read the table.'));
    await fixture.clock.advance(POLL_MS);
    expect(warnings).toContainEqual(expect.stringContaining('The job "settle" failed'));

    delete backend.always.readMark;
    await tick(1, [locker]);
    await operator.resumeJob('settle');
    await fixture.clock.advance(POLL_MS);
    expect(started).toEqual([2]);
  });

  it('leaves no timer when its process closes', async () => {
    const locker = await startProcess();
    await operator.pauseJob('settle', REASON);
    await tick(2, [locker]);
    await Promise.all([locker.close(), operator.close()]);

    expect((await fixture.countLeaks()).timers).toBe(0);
  });
});

describe('a resumed job', () => {
  it('runs its latest tick once, and counts none as missed', async () => {
    const lockers = [await startProcess(), await startProcess(), await startProcess()];
    await operator.pauseJob('settle', REASON);
    await tick(4, lockers);
    await expect(operator.resumeJob('settle')).resolves.toBe(true);
    await fixture.clock.advance(POLL_MS);
    expect(started).toEqual([4]);

    await tick(1, lockers);
    expect(started).toEqual([4, 5]);
    expect(events.filter((what) => what !== 'skipped')).toEqual([]);
  });

  it('runs the latest tick, although its timer has only fired for an earlier one', async () => {
    const locker = await startProcess();
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);
    await fixture.clock.advance(MINUTE);
    await operator.resumeJob('settle');
    await fixture.clock.advance(POLL_MS);
    await getJob(locker).ring(recorded());

    expect(started).toEqual([2]);
  });

  it('runs nothing if no tick was due in the pause', async () => {
    await tick(1, [await startProcess()]);
    await operator.pauseJob('settle', REASON);
    await operator.resumeJob('settle');
    await fixture.clock.advance(2 * POLL_MS);

    expect(started).toEqual([1]);
  });

  it('runs at once in the process that resumes it', async () => {
    const locker = await startProcess();
    await locker.pauseJob('settle', REASON);
    await tick(1, [locker]);
    await locker.resumeJob('settle');
    await fixture.settle();

    expect(started).toEqual([1]);
  });

  it('can be paused again before it has run', async () => {
    const locker = await startProcess();
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);
    await operator.resumeJob('settle');
    await operator.pauseJob('settle', REASON);
    await fixture.clock.advance(2 * POLL_MS);
    expect(started).toEqual([]);

    await operator.resumeJob('settle');
    await fixture.clock.advance(POLL_MS);
    expect(started).toEqual([1]);
  });

  it('runs after an outage during its pause', async () => {
    const locker = await startProcess();
    const { always } = locker.backend as FaultyBackend;
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);

    always.readMark = fails(new Error('connection lost'));
    await operator.resumeJob('settle');
    await fixture.clock.advance(3 * POLL_MS);
    delete always.readMark;
    await fixture.clock.advance(POLL_MS);
    expect(started).toEqual([1]);
  });

  it('reports the error of a run that has no caller', async () => {
    const locker = await startProcess(() => Promise.reject(new Error('The ledger is closed.')));
    await operator.pauseJob('settle', REASON);
    await tick(1, [locker]);
    await operator.resumeJob('settle');

    await fixture.clock.advance(POLL_MS);
    expect(warnings).toEqual([expect.stringContaining('The job "settle" failed after it was resumed')]);
  });
});

describe('a job that is resumed with `skip`', () => {
  const getStatus = (minutes: number) => ({
    paused: undefined,
    overdueMs: 0,
    nextDue: new Date(start + minutes * MINUTE),
  });

  it('runs no tick of the pause, is not overdue, and runs its next tick', async () => {
    const lockers = [await startProcess(), await startProcess()];
    await operator.pauseJob('settle', REASON);
    await tick(3, lockers);
    await expect(operator.resumeJob('settle', { skip: true })).resolves.toBe(true);
    await fixture.clock.advance(POLL_MS);
    expect(await operator.jobStatus('settle')).toMatchObject({ ...getStatus(4), lastRun: undefined });

    await tick(1, lockers);
    expect(started).toEqual([4]);
    expect(events).not.toContain('missed');
  });

  it('is not caught up by a process that starts afterwards', async () => {
    await (await startProcess()).close();
    await operator.pauseJob('settle', REASON);
    await fixture.clock.advance(2.5 * MINUTE);
    await operator.resumeJob('settle', { skip: true });
    await startProcess();

    expect(started).toEqual([]);
    expect(await operator.jobStatus('settle')).toMatchObject(getStatus(3));
  });

  it('lets a current run record its end, and skips the tick that waits behind it', async () => {
    const locker = await startProcess();
    const end = gate();
    await fixture.clock.advance(MINUTE);
    const running = getJob(locker).ring(recorded(() => end.opened));
    await fixture.settle();
    await operator.pauseJob('settle', REASON);
    await fixture.clock.advance(MINUTE);
    const waiting = getJob(locker).ring(recorded());
    await operator.resumeJob('settle', { skip: true });
    end.open();
    await Promise.all([running, waiting]);

    expect(started).toEqual([1]);
    expect(await operator.jobStatus('settle')).toMatchObject({ ...getStatus(3), lastRun: { outcome: 'done' } });
  });

  it('does not take over the run of a dead process', async () => {
    const [dying, standby] = [await startProcess(), await startProcess()];
    await fixture.clock.advance(MINUTE);
    void getJob(dying).ring(recorded(never));
    await fixture.settle();
    void getJob(standby).ring(recorded());
    await operator.pauseJob('settle', REASON);
    (dying.backend as FaultyBackend).always.renew = never;
    await fixture.clock.advance(30_000);
    await operator.resumeJob('settle', { skip: true });
    await fixture.clock.advance(POLL_MS);

    expect(started).toEqual([1]);
    expect(await operator.jobStatus('settle')).toMatchObject({ ...getStatus(2), running: undefined });
  });

  it('skips nothing if it was not paused', async () => {
    const locker = await startProcess();
    await fixture.clock.advance(MINUTE);
    await expect(operator.resumeJob('settle', { skip: true })).resolves.toBe(false);
    await getJob(locker).ring(recorded());

    expect(started).toEqual([1]);
  });
});

describe('resumeJob() with the pause that its caller has seen', () => {
  async function pauseAndRead() {
    await operator.pauseJob('settle', REASON);
    return (await operator.jobStatus('settle')).paused;
  }

  it.each([
    ['whole milliseconds', 0],
    ['fractions of a millisecond', 0.5],
  ])("ends that pause if the backend's clock has %s", async (_, fractionMs) => {
    await startProcess();
    await fixture.clock.advance(fractionMs);

    await expect(operator.resumeJob('settle', { pause: await pauseAndRead() })).resolves.toBe(true);
    expect((await operator.jobStatus('settle')).paused).toBeUndefined();
  });

  it.each([
    ['has the same reason, and began in the same millisecond', true, REASON],
    ['has only replaced the reason', false, { reason: 'Restoring a backup' }],
  ])('leaves a newer pause that %s, and skips nothing', async (_, isResumed, newer) => {
    const locker = await startProcess();
    const pause = await pauseAndRead();
    if (isResumed) await operator.resumeJob('settle');
    await operator.pauseJob('settle', newer);
    await tick(1, [locker]);

    await expect(operator.resumeJob('settle', { pause, skip: true })).resolves.toBe(false);
    expect((await operator.jobStatus('settle')).paused).toMatchObject(newer);

    await operator.resumeJob('settle');
    await fixture.clock.advance(POLL_MS);
    expect(started).toEqual([1]);
  });
});

describe('pauseJob() and resumeJob()', () => {
  it.each([{ skip: 'yes' }, { pause: null }, { pause: { since: 1, ...REASON } }, { pause: { since: new Date(0) } }])(
    'refuse to resume with the options %j',
    async (options) => {
      await startProcess();

      expect(await failure(operator.resumeJob('settle', options as never))).toMatchObject({ code: 'LOCK_OPTIONS' });
    },
  );

  it('report that nothing has changed, and a second pause replaces only the reason', async () => {
    await startProcess();
    await operator.pauseJob('settle', REASON);
    await fixture.clock.advance(1_000);

    await expect(operator.pauseJob('settle', { reason: 'Still migrating' })).resolves.toBe(false);
    expect((await operator.jobStatus('settle')).paused).toEqual({ since: new Date(start), reason: 'Still migrating' });

    await operator.resumeJob('settle');
    await expect(operator.resumeJob('settle')).resolves.toBe(false);
  });

  it.each([
    ['a misspelt key', 'setle', {}],
    ['another namespace', 'settle', { namespace: 'staging' }],
    ['the key of once()', 'import', {}],
  ])('refuse %s', async (_, key, scope) => {
    await startProcess();
    await operator.once('import', () => undefined);

    const refusal = { code: 'LOCK_USAGE', message: expect.stringContaining('No process has started a scheduled job') };
    expect(await failure(operator.pauseJob(key, { ...REASON, ...scope }))).toMatchObject(refusal);
    expect(await failure(operator.resumeJob(key, scope))).toMatchObject(refusal);
  });

  it.each([undefined, {}, { reason: ' ' }, { reason: 'x'.repeat(201) }, { ...REASON, until: 1 }, 'A reason'])(
    'refuse the options %j',
    async (options) => {
      await startProcess();

      expect(await failure(operator.pauseJob('settle', options as never))).toMatchObject({ code: 'LOCK_OPTIONS' });
    },
  );

  it('accept a key of the maximum length, and any text as the reason', async () => {
    const [key, reason] = ['k'.repeat(512), '決済"\n'.repeat(50)];
    operator.job(key, every(MINUTE));
    await operator.pauseJob(key, { reason });

    expect((await operator.jobStatus(key)).paused?.reason).toBe(reason);
  });
});

function readFacts() {
  return fixture.real.marks.read(getJobFactsKey('settle'));
}

async function loseFacts(): Promise<void> {
  await fixture.real.marks.replace(getJobFactsKey('settle'), (await readFacts()).text, '{"v":1}');
}
