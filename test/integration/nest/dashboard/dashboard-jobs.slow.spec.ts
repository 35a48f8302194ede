// What the dashboard's server reports about runs, leaders and outages, and how it pauses jobs.

import { once } from 'node:events';
import { jest } from '@jest/globals';
import { Logger } from '@nestjs/common';
import request from 'supertest';
import { LockBackendError, Locker, memory } from 'nestjs-locked';
import { every } from 'nestjs-locked/core';
import { type JobRecord, serializeJobRecord } from '../../../../lib/core/recipes/jobs/records/job-record.js';
import type { DashboardState } from '../../../../lib/nest/dashboard/dashboard.messages.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { closeDashboards, startDashboard } from './dashboard.fixture.js';

const DAILY = every(86_400_000);
const lockers: Locker[] = [];

afterEach(async () => {
  jest.restoreAllMocks();
  await Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 })));
  await closeDashboards();
});

async function getState(url: string): Promise<DashboardState> {
  return (await request(url).get('/locks/api/state').expect(200)).body as DashboardState;
}

/** Starts a dashboard, and another Locker that sends no heartbeats and has the daily job `report`. */
async function startWithJob({ allowRevoke = true, namespace = 'shop' } = {}) {
  const backend = memory();
  const { url, locks } = await startDashboard({ locks: { backend, namespace: 'shop' }, dashboard: { allowRevoke } });
  const other = new Locker(backend, { namespace, heartbeat: false });
  lockers.push(other);
  await other.job('report', DAILY).syncSchedule();
  await pollUntil('the job is listed', async () => (await locks.jobs({ namespace })).length === 1);

  const store = async (record: JobRecord): Promise<void> => {
    const { text } = await backend.marks!.read('shop:report');
    await backend.marks!.replace('shop:report', text, serializeJobRecord(record));
  };
  return { url, other, backend, store };
}

describe('an unfinished run that no heartbeat reports', () => {
  const createRun = (ageMs: number) => ({ id: 'a', tick: 0, since: Date.now() - ageMs, attempt: 1 });
  const getHealth = async (url: string) => (await getState(url)).jobs[0]?.states[0]?.code;

  it.each([
    ['running', 'its lock is held', true, false],
    ['interrupted', 'its lock is free', false, false],
    ['pastMaxHold', 'its lock is free after maxHold', false, true],
  ])('is %s if %s', async (state, _, isHeld, isLate) => {
    const { url, other, store } = await startWithJob();
    if (isHeld) await other.acquire('report');
    await store({ run: { ...createRun(10_000), isLate } });

    expect(await getHealth(url)).toBe(state);
  });

  it('is not interrupted if it ends while the dashboard reads it', async () => {
    const { url, backend, store } = await startWithJob();
    await store({ run: createRun(10_000) });
    jest.spyOn(backend, 'inspect').mockImplementation(async () => {
      await store({ settled: 0, next: Date.now() + 60_000 });
      return [];
    });

    expect(await getHealth(url)).toBe('scheduled');
  });

  it('is not interrupted if another run replaces it while the dashboard reads it', async () => {
    const { url, backend, store } = await startWithJob();
    await store({ run: createRun(10_000) });
    jest.spyOn(backend, 'inspect').mockImplementation(async () => {
      await store({ run: { ...createRun(5_000), id: 'b' } });
      return [];
    });

    expect(await getHealth(url)).toBe('running');
  });

  it('is not interrupted if its lock cannot be read', async () => {
    const { url, backend, store } = await startWithJob();
    await store({ run: createRun(10_000) });
    jest.spyOn(backend, 'inspect').mockRejectedValue(new LockBackendError('Busy.', { outcome: 'not-applied' }));

    expect(await getHealth(url)).toBe('unverified');
  });

  it('is running, without a request for its lock, if it has just started', async () => {
    const { url, backend, store } = await startWithJob();
    jest.spyOn(Date, 'now').mockReturnValue(Date.now());
    await store({ run: createRun(500) });
    const inspect = jest.spyOn(backend, 'inspect');

    expect([await getHealth(url), inspect.mock.calls]).toEqual(['running', []]);
  });
});

describe('pausing a job through the dashboard', () => {
  const PAUSE = { backend: 'default', key: 'shop:report', command: 'pause', reason: 'first\nsecond' };
  const post = (url: string, change: object = {}) =>
    request(url)
      .post('/locks/api/revoke')
      .send({ ...PAUSE, ...change });
  const getPause = async (url: string) => (await getState(url)).jobs[0]?.paused;

  it('is logged, shows in the next state, and can be undone', async () => {
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const { url } = await startWithJob();
    await getState(url);

    await post(url).expect(200, { outcome: 'paused' });
    expect((await getState(url)).jobs[0]?.paused).toMatchObject({ reason: PAUSE.reason });
    const resume = { command: 'resume', pause: await getPause(url) };
    await post(url, resume).expect(200, { outcome: 'resumed' });
    expect((await getState(url)).jobs[0]?.paused).toBeUndefined();
    await post(url, resume).expect(200, { outcome: 'notPaused' });

    for (const entry of [/pause the job "shop:report".*"first\\nsecond". Outcome: paused/, /resume the.*: resumed/]) {
      expect(warn).toHaveBeenCalledWith(expect.stringMatching(entry));
    }
  });

  it('keeps and returns a pause that its user has not seen', async () => {
    const { url, other } = await startWithJob();
    await other.pauseJob('report', { reason: 'Do not resume' });
    const pause = await getPause(url);

    await post(url).expect(200, { outcome: 'alreadyPaused', pause });

    expect(await getPause(url)).toMatchObject({ reason: 'Do not resume' });
  });

  it.each(['resume', 'resumeAndSkip'])('%s does not end a newer pause than the one that it names', async (command) => {
    const { url, other } = await startWithJob();
    await other.pauseJob('report', { reason: 'The bank is down' });
    const pause = await getPause(url);
    await other.resumeJob('report');
    await other.pauseJob('report', { reason: 'A migration' });

    await post(url, { command, pause }).expect(200, { outcome: 'otherPause' });

    expect(await getPause(url)).toMatchObject({ reason: 'A migration' });
  });

  it.each([
    ['resume', 1, /asked to resume the job/],
    ['resumeAndSkip', 0, /asked to skip the missed ticks and resume the job/],
  ])('after %s, the tick of the pause runs %i times', async (command, count, entry) => {
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const { url, other, store } = await startWithJob();
    const job = other.job('report', DAILY);
    const work = jest.fn<() => void>();
    await store({ settled: 0, next: DAILY.lastDue(Date.now())! });
    await other.pauseJob('report', { reason: 'The bank is down' });
    await job.ring(work);

    await post(url, { command, pause: await getPause(url) }).expect(200, { outcome: 'resumed' });
    await job.ring(work);

    expect(work).toHaveBeenCalledTimes(count);
    expect(warn).toHaveBeenCalledWith(expect.stringMatching(entry));
  });

  it.each([undefined, 'now', { since: 'today', reason: 'test' }, { since: '2026-03-10T14:32:10Z' }])(
    'cannot be undone with the pause %j',
    async (pause) => {
      const { url, other } = await startWithJob();
      await other.pauseJob('report', { reason: 'test' });

      await post(url, { command: 'resume', pause }).expect(400, /`pause`/);

      expect(await getPause(url)).toBeDefined();
    },
  );

  it.each([
    [{ allowRevoke: false }, {}, 403, /read-only/],
    [{ namespace: 'shopping' }, { key: 'shopping:report' }, 403, /start with 'shop:'/],
    [{}, { key: 'shop:misspelt' }, 400, /No process has started/],
    [{}, { reason: ' ' }, 400, /`reason` must be/],
    [{}, { command: 'delete' }, 400, /must be JSON with the texts/],
  ])('is refused, like resuming, with %j and %j', async (setup, change, status, message) => {
    const { url, other } = await startWithJob(setup);

    await post(url, change).expect(status, message);
    expect((await other.jobStatus('report')).paused).toBeUndefined();

    await other.pauseJob('report', { reason: 'test' });
    const { paused: pause } = await other.jobStatus('report');
    await post(url, { command: 'resume', pause, ...change }).expect(status, message);
    expect((await other.jobStatus('report')).paused).toBeDefined();
  });
});

it('a former leader stays in the state for ten minutes, and its key counts as free only if it is', async () => {
  const { url, other, backend } = await startWithJob();
  const leader = new Locker(backend, { namespace: 'shop', instance: 'web-1' });
  lockers.push(leader);
  const leading = leader.lead('outbox', ({ signal }) => once(signal, 'abort'));
  await pollUntil('the leader is listed', async () => (await getState(url)).locks.length === 1);
  const untilHeld = (isHeld: boolean) =>
    pollUntil(`isHeld is ${isHeld}`, async () => (await getState(url)).formerLeaders[0]?.isHeld === isHeld);

  leader.stepDown();
  await leading;
  await untilHeld(false);
  await other.acquire('outbox');
  await untilHeld(true);

  const start = performance.now();
  const now = jest.spyOn(performance, 'now').mockReturnValue(start + 9 * 60_000);
  expect((await getState(url)).formerLeaders).toMatchObject([{ key: 'shop:outbox', holder: { instance: 'web-1' } }]);
  now.mockReturnValue(start + 10 * 60_000);
  expect((await getState(url)).formerLeaders).toEqual([]);
});

it('an outage is in the state even if the backend has no heartbeats to read', async () => {
  const backend = memory();
  Object.defineProperty(backend, 'marks', { value: undefined });
  const { url } = await startDashboard({ locks: { backend } });
  jest.spyOn(backend, 'ping').mockRejectedValue(new LockBackendError('No majority.', { outcome: 'not-applied' }));

  expect((await getState(url)).outage).toContain('No majority.');
});
