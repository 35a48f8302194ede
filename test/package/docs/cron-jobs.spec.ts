// Runs the right and the wrong examples of the guide to cron jobs, in several applications on one Redis server.
import { jest } from '@jest/globals';
import type { INestApplicationContext, Type } from '@nestjs/common';
import { ConfigModule } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import { SchedulerRegistry } from '@nestjs/schedule';
import { allowWarnings } from '../../support/allow-warnings.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot, until } from '../../support/nest/application.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { importCode, replacePassage } from './import-example.js';

// The cron package prints this if its process is delayed while it schedules a tick.
allowWarnings(/^\[Cron\] Missed execution deadline/);

interface Example {
  readonly AppModule: Type;
  readonly SettlementService: Type<{ settle(): Promise<void> }>;
}

const PAGE = 'docs/guides/cron-jobs.md';
const [application = ''] = await readCodeBlocks(PAGE, 'Cron jobs');
const [earlyReturn = '', noSchedules = ''] = await readCodeBlocks(PAGE, 'Keep an instance out of the jobs');

const everySecond = replacePassage(application, '0 3 * * *', '* * * * * *');
const schedulesOff = replacePassage(noSchedules, ';', ',');
const withJob = (method: string): string => replacePassage(application, /^ {2}@Cron.*?^ {2}\}$/ms, method);
const withPlainLock = (options: string): string =>
  withJob(`@Cron('0 3 * * *') @Locked('settle', ${options}) async settle() { console.log('Settling'); }`);

const log = jest.spyOn(console, 'log').mockReturnValue(undefined);
const getLines = (): string[] => log.mock.calls.map(([line]) => String(line));
const apps: INestApplicationContext[] = [];
let redis: RedisServer;

async function start(code: string) {
  const { AppModule, SettlementService } = await importCode<Example>(code);
  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error', 'warn'], abortOnError: false });
  apps.push(app);
  return { app, service: app.get(SettlementService) };
}

async function closeApps(): Promise<void> {
  await Promise.all(apps.splice(0).map((app) => app.close()));
}

beforeAll(async () => {
  redis = await startRedis();
  process.env['LOCK_URL'] = redis.url;
}, 120_000);
afterEach(async () => {
  await closeApps();
  await redis.administer((client) => client.flushall());
  log.mockClear();
});
afterAll(() => redis.stop());

it('runs each tick on one of two instances', async () => {
  await start(everySecond);
  await start(everySecond);
  log.mockClear();
  await until(() => new Set(getLines()).size >= 3);
  expect(getLines()).toEqual([...new Set(getLines())]);
});

it('runs each tick of a schedule from configuration on one of two instances', async () => {
  const [code = ''] = await readCodeBlocks(PAGE, 'Take the schedule from configuration');
  const { CleanupJob } = await importCode<{ CleanupJob: Type }>(code);
  const imports = [ConfigModule.forRoot({ load: [() => ({ CLEANUP_CRON: '* * * * * *' })] })];
  apps.push(await boot({ imports, providers: [CleanupJob] }, { backend: redis.url }));
  apps.push(await boot({ imports, providers: [CleanupJob] }, { backend: redis.url }));
  log.mockClear();
  await until(() => new Set(getLines()).size >= 2);
  expect(getLines()).toEqual([...new Set(getLines())]);
});

it('refuses a job with a plain lock', async () => {
  await expect(start(withPlainLock('{}'))).rejects.toThrow('every instance runs them');
});

it('runs a job with a plain lock and `wait` on every instance', async () => {
  const code = withPlainLock("{ wait: '1m' }");
  const instances = [await start(code), await start(code)];
  const timers = instances.flatMap(({ app }) => [...app.get(SchedulerRegistry).getCronJobs().values()]);
  await Promise.all(timers.map((timer) => timer.fireOnTick()));
  await until(() => getLines().length >= 2);
  expect(getLines()).toEqual(['Settling', 'Settling']);
});

it('does not let a worker run a tick from which another instance has returned early', async () => {
  /** The job also logs each tick that it gets, and its schedule is due every second. */
  function withRole(role: string): string {
    const check = `console.log('${role} ' + currentTick().getTime()); if ('${role}'`;
    return replacePassage(
      withJob(replacePassage(earlyReturn, "if (process.env['ROLE']", check)),
      '0 3 * * *',
      '* * * * * *',
    );
  }
  const getTicks = (role: string): string[] =>
    getLines().flatMap((line) => (line.startsWith(role) ? [line.slice(role.length)] : []));

  // The test calls the worker's job in place of its timer, so that the other instance gets a tick first.
  const worker = await start(replacePassage(withRole('worker'), 'ScheduleModule.forRoot(),', schedulesOff));
  const web = await start(withRole('web'));
  await until(() => getTicks('web').length > 0);
  const callWorker = (): Promise<void> =>
    worker.service.settle().catch((error: unknown) => {
      if (!String(error).includes('was called directly')) throw error;
    });
  await callWorker();
  await web.app.get(SchedulerRegistry).getCronJobs().values().next().value?.stop();
  await until(async () => {
    await callWorker();
    return getLines().includes('Settling');
  });
  expect(getTicks('worker').filter((tick) => getTicks('web').includes(tick))).toEqual([]);
  expect(getLines().filter((line) => line === 'Settling')).toHaveLength(getTicks('worker').length);
});

it.each([
  ['without ScheduleModule', ''],
  ['whose schedules are turned off', schedulesOff],
])('runs no tick on an instance %s', async (_, scheduleModule) => {
  const idle = replacePassage(everySecond, 'ScheduleModule.forRoot(),', scheduleModule);
  // In its own namespace, no other instance can take a tick from it.
  await start(replacePassage(replacePassage(idle, 'shop-production', 'idle'), 'Settling', 'Unexpected'));
  await start(everySecond);
  await until(() => getLines().length >= 2);
  expect(getLines().filter((line) => !line.startsWith('Settling'))).toEqual([]);
});
