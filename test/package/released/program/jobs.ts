// Work that one instance does for all: scheduled jobs, leaders, one-time tasks and cache loads.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { Injectable } from '@nestjs/common';
import { Interval, ScheduleModule } from '@nestjs/schedule';
import { CronJob } from 'cron';
import {
  currentLease,
  currentTick,
  formatKey,
  Leader,
  type Lease,
  Locked,
  LockKeyError,
  LockService,
} from 'nestjs-locked';
import { collectWarnings, poll, POSTGRES_URL, startApp, untilAborted } from './support.js';

const INTERVAL_MS = 500;
const USER_ID = '507f1f77bcf86cd799439011';
const ticks: number[] = [];

@Injectable()
class Billing {
  readonly tenant = 'acme';

  @Interval(INTERVAL_MS)
  @Locked(
    function (this: Billing) {
      return formatKey`settle:${this.tenant}`;
    },
    { once: 'tick', catchUp: '1h' },
  )
  async settle(): Promise<void> {
    ticks.push(currentTick().getTime());
  }

  @Leader('feed')
  async follow(lease: Lease): Promise<void> {
    await untilAborted(lease);
  }

  @Leader('archive', { disabled: true })
  async archive(lease: Lease): Promise<void> {
    await untilAborted(lease);
  }
}

export async function useJobs(): Promise<void> {
  const options = { backend: POSTGRES_URL, namespace: 'jobs', operationTimeout: '10s' } as const;
  const start = () => startApp(options, { imports: [ScheduleModule.forRoot()], providers: [Billing] });
  const apps = [await start(), await start()] as const;
  const [locks, other] = [apps[0].get(LockService), apps[1].get(LockService)];

  await useTicks(other);
  await useRunTimeJobs(locks, other);
  await useLeaders(locks, other);
  await useOnce(locks, other);
  await useRefresh(locks, other);
  for (const app of apps) await app.close();
}

async function useTicks(locks: LockService): Promise<void> {
  await poll('the third tick', () => ticks[2]);
  equal(new Set(ticks).size, ticks.length);
  ok(ticks.every((tick) => tick % INTERVAL_MS === 0));
  ok((await locks.jobStatus('settle:acme')).lastRun);
}

async function useRunTimeJobs(locks: LockService, other: LockService): Promise<void> {
  const ran = new Set<string>();
  const work = async (): Promise<void> => void ran.add(currentLease().key);
  const cronJob = new CronJob('* * * * * *', work);
  const jobs = [
    locks.scheduleJob('nightly', { cron: '0 3 * * *', timeZone: 'Europe/Berlin', catchUp: '6h' }, work),
    locks.scheduleJob('often', { every: '1s' }, work),
    locks.lockCronJob('report', cronJob),
  ];
  cronJob.start();

  await locks.runJob('nightly', { wait: '30s' });
  ok(ran.has('nightly'));
  await poll('a run of each job', () => (ran.size === jobs.length ? true : undefined));
  await poll('the job in the list', async () => (await other.jobs()).find(({ key }) => key === 'jobs:nightly'));

  await other.pauseJob('nightly', { reason: 'The bank is down' });
  const { paused, historyLostAt } = await locks.jobStatus('nightly');
  deepEqual([paused?.reason, historyLostAt], ['The bank is down', undefined]);
  const listed = (await other.jobs()).find(({ key }) => key === 'jobs:nightly');
  ok(listed?.states.some(({ code, label }) => code === 'paused' && label === 'paused'));
  await other.resumeJob('nightly', { pause: paused, skip: true });
  equal((await locks.jobStatus('nightly')).paused, undefined);

  await other.pauseJob('nightly', { reason: 'A migration' });
  await other.resumeJob('nightly', { pause: paused });
  equal((await locks.jobStatus('nightly')).paused?.reason, 'A migration');
  await other.resumeJob('nightly');
  equal((await locks.jobStatus('nightly')).paused, undefined);

  await cronJob.stop();
  for (const job of jobs) job.stop();
  equal(await other.forgetJob('nightly'), true);
}

async function useLeaders(locks: LockService, other: LockService): Promise<void> {
  const countLeaders = (key: string): number => [locks, other].filter((one) => one.leads(key)).length;
  equal(await poll('a leader', () => countLeaders('feed') || undefined), 1);
  equal(countLeaders('archive'), 0);

  const controller = new AbortController();
  const leading = locks.lead('mail', { signal: controller.signal }, untilAborted);
  await poll('the election', () => locks.leads('mail') || undefined);
  controller.abort();
  await leading;
  equal(locks.leads('mail'), false);
}

async function useOnce(locks: LockService, other: LockService): Promise<void> {
  equal(await locks.once('seed', { keep: '30d' }, () => 'seeded'), 'seeded');
  equal(await other.once('seed', () => 'seeded again'), undefined);

  equal(await locks.once(`welcome:${USER_ID.toUpperCase()}`, () => 'sent'), 'sent');
  equal(await other.once(`welcome:${USER_ID}`, () => 'sent again'), undefined);
  await rejects(async () => locks.once('welcome:<id>', () => 'sent'), LockKeyError);
}

async function useRefresh(locks: LockService, other: LockService): Promise<void> {
  const cache = new Map<string, unknown>();
  let loads = 0;
  const read = (one: LockService) => one.refresh(cache, 'prices', { fresh: '1h', stale: '1h' }, () => ++loads);
  deepEqual(await Promise.all([read(locks), read(other)]), [1, 1]);

  await other.invalidate(cache, 'prices');
  equal(await read(locks), 2);

  // A key that is too long to be locked is not cached.
  const longKey = `search:${'x'.repeat(1_000)}`;
  const warnings = await collectWarnings(async () => {
    const search = () => locks.refresh(cache, longKey, { fresh: '1h' }, () => ++loads);
    deepEqual([await search(), await search()], [3, 4]);
    await other.invalidate(cache, longKey);
  });
  ok(warnings.length > 0);
  await rejects(async () => locks.refresh(cache, 'user:undefined', { fresh: '1h' }, () => 0), LockKeyError);
}
