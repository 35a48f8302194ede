// What `jobs` says about jobs in trouble. dashboard-job-states.extras.spec.ts checks that the page says the same.

import { jest } from '@jest/globals';
import type { Locker } from 'nestjs-locked/core';
import { Lockers } from '../../support/cli/lockers.js';
import { startRedis } from '../../support/servers/redis-server.js';
import type { Server } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { runCli } from '../../support/cli/cli-process.js';
import { CRASH_CASES, useCrashedJobs } from '../nest/dashboard/crashed-jobs.js';
import {
  createSchedule,
  DAILY,
  EXPECTED_LABELS,
  NEXT_TICK,
  readJobsCommand,
  startEndlessRun,
  startPostgresWithTables,
  startTroubledJobs,
  toLabels,
} from '../nest/dashboard/troubled-jobs.js';

jest.setTimeout(120_000);

const lockers = new Lockers();

describe.each<[string, () => Promise<Server>]>([
  ['redis', () => startRedis()],
  ['postgres', startPostgresWithTables],
])('on %s', (_, startServer) => {
  let server: Server;
  let locker: Locker;
  let rows: Awaited<ReturnType<typeof readJobsCommand>>;

  beforeAll(async () => {
    server = await startServer();
    locker = (await startTroubledJobs(lockers, server.url))[0]!;
    rows = await readJobsCommand(server.url);
  });

  afterAll(async () => {
    await lockers.stop();
    await server.stop();
  });

  it.each(Object.entries(EXPECTED_LABELS))('%s is %j, without the advice to forget it', (key, labels) => {
    expect(toLabels(rows[key]?.['STATUS'])).toEqual(labels);
    expect(rows[key]?.['NOTES']).not.toContain('forget');
  });

  it('names the instance of a run whose start was lost', () => {
    expect(rows['shop:lost-start']?.['RUNNING ON']).toMatch(/^web-2 on /);
  });

  it.each(['shop:given-up', 'shop:given-up-at-once'])('shows the error and the next tick of %s', (key) => {
    expect(rows[key]).toMatchObject({
      OUTCOME: 'given up',
      'LAST ERROR': expect.stringMatching(/^TimeoutError /),
      'NEXT DUE': new Date(NEXT_TICK).toISOString().replace('.000', ''),
    });
  });

  it('does not count the skipped tick as overdue for an alert', async () => {
    expect((await locker.jobStatus('skipped')).overdueMs).toBe(0);
  });

  it('calls a job late only until a run ends in time', async () => {
    const getCodes = async () => (await locker.jobs({ prefix: 'caught' }))[0]?.states.map(({ code }) => code);
    expect(await getCodes()).toEqual(['late']);

    await locker.job('caught', DAILY, { maxHold: '1m' }).runNow(() => undefined);

    expect(await getCodes()).toEqual(['scheduled']);
  });
});

describe('after a crash of Redis', () => {
  const getUrl = useCrashedJobs();

  it.each(CRASH_CASES)('with $persistence, $key is $status', async ({ persistence, key, ...expected }) => {
    const url = getUrl(persistence);
    const row = (await readJobsCommand(url))[`shop:${key}`];
    const { code } = await runCli(['jobs', key, '--max-overdue', '1s'], { LOCK_URL: url, LOCK_NAMESPACE: 'shop' });

    expect({
      status: toLabels(row?.['STATUS']).join(', '),
      outcome: row?.['OUTCOME'],
      notes: row?.['NOTES'],
      exitCode: code,
    }).toEqual(expected);
    if (key === 'given-up') expect(row?.['NEXT DUE']).toBe(new Date(NEXT_TICK).toISOString().replace('.000', ''));
  });

  it.each([
    ['30m', 1],
    ['2h', 0],
  ])('--max-overdue %s exits with %i if a tick of an hour ago has just been given up', async (limit, exitCode) => {
    const env = { LOCK_URL: getUrl('an append-only file'), LOCK_NAMESPACE: 'shop' };
    const { code } = await runCli(['jobs', 'given-up', '--max-overdue', limit], env);

    expect(code).toBe(exitCode);
  });
});

it('does not fail --max-overdue for a job that waits for the timer of its interval', async () => {
  const server = await startRedis();

  try {
    const locker = await lockers.open(server.url, { namespace: 'shop' });
    const tick = Date.now() + 1_000;
    const schedule = { ...createSchedule(tick, 3_600_000), intervalMs: 3_600_000 };
    await locker.job('poll', schedule).syncSchedule();
    await pollUntil('the job is listed', async () => (await readJobsCommand(server.url))['shop:poll'] !== undefined);
    await pollUntil('the tick is due', async () => (await locker.jobStatus('poll')).overdueMs > 1);

    const result = await runCli(['jobs', '--max-overdue', '1ms'], { LOCK_URL: server.url, LOCK_NAMESPACE: 'shop' });
    expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('scheduled') });
  } finally {
    await lockers.stop();
    await server.stop();
  }
});

it('shows a run on its instance after Redis has restarted empty', async () => {
  const server = await startRedis();

  try {
    const locker = await lockers.open(server.url, { namespace: 'shop', instance: 'web-1' });
    const observer = await lockers.open(server.url, { namespace: 'shop' });
    await startEndlessRun(locker, 'report', { lease: '1m' });
    await Lockers.untilVisible(observer, 'report');

    await server.restart('lost');
    await pollUntil('the job is listed', async () => (await readJobsCommand(server.url))['shop:report'] !== undefined);
    await Lockers.untilVisible(observer, 'report');

    expect((await observer.jobStatus('report')).running).toBeUndefined();
    expect((await readJobsCommand(server.url))['shop:report']).toMatchObject({
      STATUS: expect.stringMatching(/^running since /),
      'RUNNING ON': expect.stringMatching(/^web-1 on /),
    });
  } finally {
    await lockers.stop();
    await server.stop();
  }
});
