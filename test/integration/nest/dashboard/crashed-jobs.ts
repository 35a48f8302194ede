// Kills a real Redis under five jobs, for the specs of `jobs` and of the page.

import type { JobWork, Locker } from 'nestjs-locked/core';
import { untilPinged } from '../../../faults/redis/until-pinged.js';
import { Lockers } from '../../../support/cli/lockers.js';
import { Child } from '../../../support/processes/child.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { createSchedule, startEndlessRun, TICK } from './troubled-jobs.js';

export const PERSISTENCES = ['a snapshot', 'an append-only file', 'no persistence'] as const;

type Persistence = (typeof PERSISTENCES)[number];

/** What `jobs` prints, and its exit code with `--max-overdue 1s`. */
type Expected = readonly [status: string, outcome: string, notes: string, exitCode: number];

const LOST_RESULT: Expected = [
  'scheduled',
  'unknown',
  'The last result is unknown, because the backend has lost data.',
  0,
];
const LOST_START = 'The backend has lost the start of the run, which may delay the next one.';
const LOST_TICK = 'The backend has lost data since the tick became due, so a run may have started.';

/** For each job, in the order of {@link PERSISTENCES}. */
const EXPECTED: Readonly<Record<string, readonly Expected[]>> = {
  'then-failed': [LOST_RESULT, ['failing', 'failed', '', 1], LOST_RESULT],
  'then-done': [LOST_RESULT, ['scheduled', 'done', '', 0], LOST_RESULT],
  frequent: [
    ['hung or late', 'done', LOST_START, 1],
    ['hung or late', 'done', 'The run delays the next one.', 1],
    ['hung or late', 'unknown', LOST_START, 1],
  ],
  'past-max-hold': [
    ['overdue', 'unknown', LOST_TICK, 1],
    ['hung or late', '-', 'The run has outlasted maxHold.', 1],
    ['overdue', 'unknown', LOST_TICK, 1],
  ],
  // Without persistence, no process is left that has seen this job run.
  'given-up': [
    ['failing', 'given up', '', 1],
    ['failing', 'given up', '', 1],
    ['scheduled', '-', '', 0],
  ],
};

export const CRASH_CASES = Object.entries(EXPECTED).flatMap(([key, expected]) =>
  expected.map(([status, outcome, notes, exitCode], index) => {
    return { persistence: PERSISTENCES[index]!, key, status, outcome, notes, exitCode };
  }),
);

const PERIOD_MS = 1_000;
/** The states change when a job is 5 s late. */
const LATE_MS = 5_000 + 2 * PERIOD_MS;

/** Crashes one server of each kind before the tests, and returns a function that gives its URL. */
export function useCrashedJobs(): (persistence: Persistence) => string {
  const lockers = new Lockers();
  const servers = new Map<Persistence, RedisServer>();
  const children: Child[] = [];

  function startInstance(url: string, trigger: 'ring' | 'catchUp'): Child {
    const script = 'test/integration/nest/dashboard/hanging-job.child.mjs';
    const child = new Child(script, [url, String(TICK), trigger], { silent: true });
    children.push(child);
    return child;
  }

  async function crash(persistence: Persistence): Promise<void> {
    const server = await startRedis({ config: { appendonly: persistence === 'an append-only file' ? 'yes' : 'no' } });
    servers.set(persistence, server);
    const locker = await lockers.open(server.url, { namespace: 'shop', instance: 'web-1' });
    const observer = await lockers.open(server.url, { namespace: 'shop' });

    const hanging = [1, 2, 3].map(() => startInstance(server.url, 'ring'));
    const isGivenUp = async () => (await observer.jobStatus('given-up')).lastRun !== undefined;
    await pollUntil('the tick is given up', isGivenUp, 60_000);
    await Promise.all(hanging.map((child) => child.stop()));

    await runAroundSnapshot(locker, async () => {
      if (persistence === 'a snapshot') await server.administer((admin) => admin.save());
    });
    await Lockers.untilVisible(observer, 'frequent');
    await pollUntil('maxHold has passed', async () => (await observer.jobStatus('past-max-hold')).overdueMs > 0);
    await pollUntil('the key is free', async () => (await observer.inspect('past-max-hold')).state === 'free');
    await untilPinged(server);
    const { nextDue } = await observer.jobStatus('then-done');

    await server.restart('kept');
    await startInstance(server.url, 'catchUp').receive();

    await pollUntil('the jobs are restored, and the runs are late', async () => {
      const jobs = new Map((await observer.jobs()).map((job) => [job.key, job]));
      return (
        jobs.size === Object.keys(EXPECTED).length &&
        Number(jobs.get('shop:then-done')?.nextDue) === Number(nextDue) &&
        (jobs.get('shop:frequent')?.states[0]?.ageMs ?? 0) > LATE_MS &&
        (await observer.inspect('frequent')).holders[0]?.isSilent === false
      );
    });
  }

  beforeAll(() => Promise.all(PERSISTENCES.map(crash)));

  afterAll(async () => {
    await Promise.all(children.map((child) => child.stop()));
    await lockers.stop();
    await Promise.all([...servers.values()].map((server) => server.stop()));
  });

  return (persistence) => servers.get(persistence)!.url;
}

async function runAroundSnapshot(locker: Locker, save: () => Promise<void>): Promise<void> {
  const error = new Error('The bank is down.');
  const succeed: JobWork = () => undefined;
  // A schedule whose tick is now stands for the next day.
  const runDaily = (key: string, work: JobWork) => locker.job(key, createSchedule(Date.now())).ring(work);
  const failDaily = (key: string) => expect(runDaily(key, () => Promise.reject(error))).rejects.toBe(error);
  const untilDue = (key: string) => pollUntil(`${key} is due`, async () => (await locker.jobStatus(key)).overdueMs > 0);

  const frequent = createSchedule(0, PERIOD_MS);
  const daily = createSchedule(Date.now() + PERIOD_MS);
  await locker.job('past-max-hold', daily).syncSchedule();
  await locker.job('frequent', frequent).ring(succeed);
  await runDaily('then-failed', succeed);
  await failDaily('then-done');
  await save();

  await Promise.all([untilDue('frequent'), untilDue('past-max-hold')]);
  await failDaily('then-failed');
  await runDaily('then-done', succeed);
  await startEndlessRun(locker, 'past-max-hold', { maxHold: '1s' }, daily);
  await startEndlessRun(locker, 'frequent', { lease: '1m' }, frequent);
}
