import type { LockInfo } from '../../../../lib/core/index.js';
import type { JobStateCode } from '../../../../lib/core/operations/job-state.js';
import { judgeJob } from '../../../../lib/core/operations/judge-job.js';
import type { JobFacts } from '../../../../lib/core/recipes/jobs/records/job-facts.js';
import type { EndedRun, JobRecord, StartedRun } from '../../../../lib/core/recipes/jobs/records/job-record.js';
import { toJobStatus } from '../../../../lib/core/recipes/jobs/records/job.status.js';
import { dropGivenUpRun } from '../../../../lib/core/recipes/jobs/runs/late-runs.js';
import { createHolder, createLock, NOW } from '../../../integration/nest/dashboard/sample-state.js';

/** All times of this spec are in seconds. Unless a case says otherwise, the job has a tick every ten minutes. */
const PERIOD = 600;

const ago = (seconds: number): number => NOW - seconds * 1_000;

/** The last run has started at its tick, and has taken one second. */
function ended(age: number, change: Partial<EndedRun> = {}): JobRecord {
  const last = { tick: ago(age), since: ago(age), ended: ago(age - 1), outcome: 'done' as const, ...change };
  return { settled: ago(age), last, next: ago(age - PERIOD) };
}

/** The current run has started at its tick. */
function started(age: number, change: Partial<StartedRun> = {}): JobRecord {
  const run = { id: 'a', tick: ago(age), since: ago(age), attempt: 1, ...change };
  return { ...ended(age + PERIOD), run, next: ago(age - PERIOD) };
}

const heldFor = (age: number, change = {}) =>
  createLock('report', [createHolder(1, 'Reports.send', age, { role: 'job', ...change })]);
const withoutHolder = (state: LockInfo['state']): LockInfo => ({ ...createLock('report', []), state });

const FREE = withoutHolder('free');
const FAILED = { outcome: 'failed' } as const;
const PAUSED: JobFacts = { pause: { since: ago(900), reason: 'A migration' } };
const INTERVAL: JobFacts = { intervalMs: PERIOD * 1_000 };

interface Case {
  readonly record: JobRecord;
  readonly facts?: JobFacts;
  readonly lock?: LockInfo;
}

/** The job was resumed with `skip`, and no process has run it since. */
function skipped(age: number, record = ended(age + 5 * PERIOD), facts: JobFacts = {}): Case {
  const pause = { since: ago(age + 4 * PERIOD), reason: 'A migration', until: ago(age) };
  return { record, facts: { ...facts, pause, skippedUntil: ago(age) } };
}

/** A process has restored the tick of 130 s ago over a snapshot from before its run. */
function restored(change: Partial<EndedRun> = {}): Case {
  return { record: { ...ended(130), last: ended(130 + PERIOD, change).last! }, facts: { historyLostAt: ago(60) } };
}

/** The backend has restarted empty while the run of 700 s ago was hanging past `maxHold`. */
const LOST_LATE_RUN: Case = { record: { settled: ago(1_300), next: ago(700) }, facts: { historyLostAt: ago(60) } };

/** The same after the third run, which has given the tick up. */
const LOST_GIVEN_UP: Case = { ...LOST_LATE_RUN, record: { settled: ago(700), next: ago(700) } };

function restartAfterGivingUp(): JobRecord {
  const run = started(130, { attempt: 0, isLate: true }).run!;
  const record = { ...ended(130, { outcome: 'givenUp' }), run, next: ago(130) };
  return dropGivenUpRun(record, { lastDue: () => ago(130), nextDue: () => ago(130 - PERIOD) }) ?? record;
}

function judge({ record, facts = {}, lock }: Case) {
  return judgeJob({ record, facts, now: NOW, status: toJobStatus({ record, now: NOW, text: '' }, facts), lock });
}

it.each<[string, JobStateCode[], Case]>([
  ['is not due yet', ['scheduled'], { record: ended(130) }],
  ['has just become due', ['scheduled'], { record: ended(605) }],
  ['has missed its tick', ['overdue'], { record: ended(606) }],
  ['waits for the timer of its interval', ['scheduled'], { record: ended(1_205), facts: INTERVAL }],
  ['has let a whole interval pass', ['overdue'], { record: ended(1_206), facts: INTERVAL }],
  ['has no further tick', ['notScheduled'], { record: { last: ended(130).last! } }],
  ['has no record', ['unknown'], { record: {} }],
  ['has failed', ['failing'], { record: ended(130, FAILED) }],
  ['has failed, and then missed its tick', ['overdue', 'failing'], { record: ended(700, FAILED) }],
  ['was given up', ['failing'], { record: ended(130, { outcome: 'givenUp' }) }],
  [
    'was given up by a process that has not stored the next tick',
    ['failing'],
    { record: { ...ended(130, { outcome: 'givenUp' }), next: ago(130) } },
  ],
  ['has returned after maxHold', ['late'], { record: ended(45, { isLate: true }) }],
  ['was paused after a failure', ['paused'], { record: ended(1_330, FAILED), facts: PAUSED }],

  ['was resumed with skip', ['skipped'], skipped(605)],
  ['has missed a whole period after skip', ['overdue'], skipped(606)],
  ['waits for the timer of its interval after skip', ['skipped'], skipped(1_205, undefined, INTERVAL)],
  ['has let a whole interval pass after skip', ['overdue'], skipped(1_206, undefined, INTERVAL)],
  ['was resumed with skip before its first run', ['skipped'], skipped(9_000, { next: ago(9_900) })],

  ['has just started', ['running'], { record: started(1) }],
  ['runs for much longer than last time', ['running'], { record: started(500), lock: heldFor(500) }],
  ['runs without a heartbeat', ['running'], { record: started(30), lock: withoutHolder('heldByUnknown') }],
  ['catches up', ['running'], { record: started(700, { since: ago(1) }) }],
  [
    'passes a tick before its timer fires again',
    ['running'],
    { record: started(700, { since: ago(300) }), facts: INTERVAL },
  ],
  ['outlasts its interval', ['delaysNextRun'], { record: started(606), facts: INTERVAL, lock: heldFor(606) }],
  ['keeps its next run waiting', ['delaysNextRun'], { record: started(606), lock: heldFor(606) }],
  ['is run by hand', ['running'], { record: started(1, { attempt: 0 }) }],
  ['repeats an unfinished attempt', ['retrying'], { record: started(1, { attempt: 2 }) }],
  ['has outlasted maxHold', ['pastMaxHold'], { record: started(40, { isLate: true }), lock: FREE }],
  ['starts beside a run that has outlasted maxHold', ['afterLateRun'], { record: { ...started(1), next: ago(1) } }],
  ['runs in a silent process', ['notResponding'], { record: started(8), lock: heldFor(8, { isSilent: true }) }],
  ['has lost its process', ['interrupted'], { record: started(30), lock: FREE }],
  ['has a lock that cannot be read', ['unverified'], { record: started(30), lock: withoutHolder('unknown') }],
  [
    'runs after a failure',
    ['running', 'failing'],
    { record: { ...ended(601, FAILED), run: started(1).run!, next: ago(-599) } },
  ],
  ['is paused during a run', ['running', 'paused'], { record: started(1), facts: PAUSED }],

  ['has lost the start of its run', ['running'], { record: { settled: ago(610), next: ago(10) }, lock: heldFor(10) }],
  [
    'has lost the start of a run that keeps the next one waiting',
    ['delaysNextRun'],
    { record: { settled: ago(1_206), next: ago(6) }, lock: heldFor(606) },
  ],
  ['has ended, and not yet released its lock', ['scheduled'], { record: ended(10), lock: heldFor(10) }],
  ['only checks its pause under its lock', ['paused'], { record: ended(700), facts: PAUSED, lock: heldFor(0) }],
  ['is blocked by an ordinary lock', ['overdue'], { record: ended(610), lock: heldFor(20, { role: undefined }) }],
  [
    'is overdue behind a run whose lock cannot be read',
    ['unverified', 'overdue'],
    { record: started(700), lock: withoutHolder('unknown') },
  ],

  ['has lost the run after a success', ['scheduled'], restored()],
  ['has lost the run after a failure', ['scheduled'], restored(FAILED)],
  ['has lost the run after a late one', ['scheduled'], restored({ isLate: true })],
  ['has failed since a loss', ['failing'], { record: ended(130, FAILED), facts: { historyLostAt: ago(200) } }],
  ['has failed during an outage', ['failing'], { record: ended(130, FAILED), facts: { historyLostAt: ago(60) } }],
  ['runs for a period after a snapshot', ['running'], { record: ended(1_205), lock: heldFor(605) }],
  ['hangs after a snapshot', ['delaysNextRun'], { record: ended(1_206), lock: heldFor(606) }],
  [
    'outlasts its interval after a snapshot',
    ['delaysNextRun'],
    { record: ended(1_206), facts: INTERVAL, lock: heldFor(606) },
  ],
  ['has lost a run that hangs past maxHold', ['overdue'], LOST_LATE_RUN],
  ['has lost a tick that was given up while its runs hang', ['overdue'], LOST_GIVEN_UP],
  ['was given up, and whose processes have restarted', ['failing'], { record: restartAfterGivingUp() }],
])('a job that %s has the states %j', (_, codes, job) => {
  expect(judge(job).map(({ code }) => code)).toEqual(codes);
});

it.each<[string, boolean, Case]>([
  ['is overdue', true, { record: ended(700) }],
  ['was interrupted, and is overdue', true, { record: started(700), lock: FREE }],
  ['has failed, and has no next tick', true, { record: { last: ended(130, FAILED).last! } }],
  ['was interrupted, and is not overdue', false, { record: started(30), lock: FREE }],
  ['hangs on every attempt', false, { record: { ...started(40, { isLate: true }), next: ago(700) }, lock: FREE }],
  ['has failed, and runs again on time', false, { record: ended(130, FAILED) }],
  ['delays its next run', false, { record: started(700), lock: heldFor(700) }],
  ['has ended its schedule', false, { record: { last: ended(700).last! } }],
  ['has lost a run that hangs past maxHold', false, LOST_LATE_RUN],
  ['is overdue, as a starting process has found', false, { record: ended(700), facts: { missedUntil: ago(100) } }],
  ['has become overdue long after a loss', true, { record: ended(700), facts: { historyLostAt: ago(900) } }],
])('a job that %s gets the advice to call forgetJob(): %s', (_, isAdvised, job) => {
  expect(judge(job).some(({ advice }) => advice?.includes('forgetJob()'))).toBe(isAdvised);
});

it.each<[string, string | undefined, Case]>([
  ['has lost the run after a success', 'The last result is unknown', restored()],
  ['has lost the run after a failure', 'The last result is unknown', restored(FAILED)],
  ['has lost a run that hangs past maxHold', 'a run may have started', LOST_LATE_RUN],
  ['has lost a tick that was given up while its runs hang', 'a run may have started', LOST_GIVEN_UP],
  ['hangs after a snapshot', 'may delay the next one', { record: ended(1_206), lock: heldFor(606) }],
  ['has succeeded since a loss', undefined, { record: ended(130), facts: { historyLostAt: ago(200) } }],
])('a job that %s has the reason %j', (_, reason, job) => {
  expect(judge(job).map((state) => state.reason)).toEqual([reason && expect.stringContaining(reason)]);
});

it('warns about a skipped job whose period is unknown, because it may have missed any number of ticks', () => {
  expect(judge(skipped(9_000, { next: ago(9_900) }))).toMatchObject([{ code: 'skipped', severity: 'warning' }]);
  expect(judge(skipped(605))).toMatchObject([{ code: 'skipped', severity: 'normal' }]);
});

it('takes the process and the age of a run from its lock, if the backend has lost its start', () => {
  const [state] = judge({ record: { settled: ago(610), next: ago(10) }, lock: heldFor(10) });

  expect(state).toMatchObject({ since: new Date(ago(10)), ageMs: 10_000, process: { instance: 'web-1', pid: 1_187 } });
});
