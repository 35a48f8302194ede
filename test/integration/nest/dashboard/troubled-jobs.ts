// Brings real jobs into the situations in which an operator could be misled, for the specs of `jobs` and of the page.

import { once } from 'node:events';
import type { JobOptions, JobWork, Locker, Schedule } from 'nestjs-locked/core';
import { lockTableDdl, markTableDdl } from 'nestjs-locked/postgres';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { runCli } from '../../../support/cli/cli-process.js';
import type { Lockers } from '../../../support/cli/lockers.js';
import { gate } from '../../../support/core/fixture.js';
import { type SqlServer, startPostgres } from '../../../support/servers/sql-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const DAY_MS = 86_400_000;
/** The latest tick of every job. The next one is 23 hours away. */
export const TICK = Math.trunc(Date.now() / 1_000) * 1_000 - 3_600_000;
export const NEXT_TICK = TICK + DAY_MS;

/** Like a cron schedule, it has no interval. */
export function createSchedule(tick: number, periodMs = DAY_MS): Schedule {
  const lastDue = (at: number): number => tick + Math.floor((at - tick) / periodMs) * periodMs;
  return { lastDue, nextDue: (after) => lastDue(after) + periodMs };
}

export const DAILY = createSchedule(TICK);

const SHORT_HOLD = { maxHold: '1s' } as const satisfies JobOptions;

/** The labels of each job that {@link startTroubledJobs} starts. */
export const EXPECTED_LABELS = {
  'shop:caught': ['late'],
  'shop:given-up': ['failing'],
  'shop:given-up-at-once': ['failing'],
  'shop:hanging': ['hung or late', 'failing'],
  'shop:interrupted': ['interrupted'],
  'shop:lost-start': ['running'],
  'shop:skipped': ['scheduled'],
  'shop:slow': ['late'],
};

const hang: JobWork = () => new Promise(() => undefined);

export async function startPostgresWithTables(): Promise<SqlServer> {
  const server = await startPostgres();
  await server.createTable(lockTableDdl('postgres'), 'nestjs_locked');
  await server.createTable(markTableDdl('postgres'), 'nestjs_locked_marks');
  return server;
}

/** Returns the cells that the command `jobs` prints, by the key of the job and the title of the column. */
export async function readJobsCommand(url: string): Promise<Record<string, Record<string, string>>> {
  const { stdout } = await runCli(['jobs'], { LOCK_URL: url, LOCK_NAMESPACE: 'shop' });
  const [header = '', ...lines] = stdout.trimEnd().split('\n').slice(2);
  const titles = [...header.matchAll(/\S+( \S+)*/g)];
  const toCells = (line: string) =>
    Object.fromEntries(titles.map(({ 0: title, index }, i) => [title, line.slice(index, titles[i + 1]?.index).trim()]));
  return Object.fromEntries(lines.map(toCells).map((cells) => [cells['KEY']!, cells] as const));
}

export function toLabels(status = ''): string[] {
  return status.split(', ').map((state) => state.replace(/ since .*/, ''));
}

async function overwriteRecord({ marks }: Locker, key: string, text: string): Promise<void> {
  await marks!.replace(`shop:${key}`, (await marks!.read(`shop:${key}`)).text, text);
}

/** The record of a job that has run yesterday, and is due. */
function createDueRecord(change: object = {}): string {
  const [yesterday, next] = [new Date(TICK - DAY_MS), new Date(TICK)];
  const last = { tick: yesterday, since: yesterday, ended: yesterday, outcome: 'done' };
  return JSON.stringify({ settled: yesterday, last, next, ...change });
}

/** Resolves once the run has started. The run never ends. */
export async function startEndlessRun(
  locker: Locker,
  key: string,
  options?: JobOptions,
  schedule = DAILY,
): Promise<void> {
  const start = gate();
  void locker.job(key, schedule, options).ring((lease) => {
    start.open();
    return hang(lease);
  });
  await start.opened;
}

/** Returns the instances `web-1` and `web-2`. */
export async function startTroubledJobs(lockers: Lockers, url: string): Promise<Locker[]> {
  allowWarnings(/was given up for this tick/);
  const open = (instance: string) => lockers.open(url, { namespace: 'shop', instance });
  const instances = [await open('web-1'), await open('web-2'), await open('web-3')] as const;
  const [web1, web2] = instances;
  const stopped = await open('stopped');

  const outlastAndRepeat = async (): Promise<void> => {
    const end = gate();
    let runs = 0;
    const work: JobWork = async ({ signal }) => {
      const isRepeat = ++runs === 2;
      await once(signal, 'abort');
      if (isRepeat) end.open();
      await end.opened;
    };
    // The run whose tick was repeated rejects.
    await Promise.allSettled([web1, web2].map((locker) => locker.job('slow', DAILY, SHORT_HOLD).ring(work)));
    expect(runs).toBe(2);
  };

  const catchAbort = () => web1.job('caught', DAILY, SHORT_HOLD).ring(({ signal }) => once(signal, 'abort'));

  /** A slow failure comes after the run has been marked as late. */
  const timeOutThreeTimes = (key: string, failure: 'slow' | 'at once') =>
    web1.job(key, DAILY, SHORT_HOLD).ring(async ({ signal }) => {
      await once(signal, 'abort');
      if (failure === 'slow')
        await pollUntil('the key is free', async () => (await web2.inspect(key)).state === 'free');
      throw new DOMException('The bank has not replied.', 'TimeoutError');
    });

  const hangThreeTimes = async (): Promise<void> => {
    await Promise.all(instances.map((locker) => startEndlessRun(locker, 'hanging', SHORT_HOLD)));
    await pollUntil('the tick is given up', async () => (await web1.jobStatus('hanging')).lastRun !== undefined);
  };

  // This imitates a database that has returned to its state before the run.
  const loseStart = async (): Promise<void> => {
    await startEndlessRun(web2, 'lost-start');
    await overwriteRecord(web2, 'lost-start', createDueRecord());
    await pollUntil('a heartbeat names the run', async () => (await web1.inspect('lost-start')).state === 'held');
  };

  const stopAndSkip = async (): Promise<void> => {
    for (const key of ['skipped', 'interrupted']) await stopped.job(key, DAILY).syncSchedule();
    await pollUntil('the jobs are listed', async () => (await web1.jobs({ prefix: 'skipped' })).length === 1);
    await pollUntil('the jobs are listed', async () => (await web1.jobs({ prefix: 'interrupted' })).length === 1);
    await stopped.close();

    // This imitates the record that a killed process leaves behind.
    const run = { id: 'a', tick: new Date(TICK), since: new Date(TICK), attempt: 1 };
    await overwriteRecord(web1, 'interrupted', createDueRecord({ run, next: new Date(NEXT_TICK) }));

    await overwriteRecord(web1, 'skipped', createDueRecord());
    const operator = await open('operator');
    await operator.pauseJob('skipped', { reason: 'A migration' });
    await operator.resumeJob('skipped', { skip: true });
    await operator.close();

    // This moves the resumption back by half an hour.
    const until = TICK + 1_800_000;
    const pause = { since: TICK - 1_000, reason: 'A migration', until };
    await overwriteRecord(web1, 'skipped#job-facts', JSON.stringify({ v: 1, pause, skippedUntil: until }));
  };

  await Promise.all([
    outlastAndRepeat(),
    catchAbort(),
    timeOutThreeTimes('given-up', 'slow'),
    timeOutThreeTimes('given-up-at-once', 'at once'),
    hangThreeTimes(),
    loseStart(),
    stopAndSkip(),
  ]);
  return [web1, web2];
}
