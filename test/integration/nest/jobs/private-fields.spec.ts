/* Imitates other versions of `cron` and `@nestjs/schedule`, by changing the private fields of the installed ones. */

import { Injectable, type OnApplicationBootstrap } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { Cron, Interval, SchedulerRegistry } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { LockService } from 'nestjs-locked';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { HOUR, useFleet } from './fleet.js';

const fleet = useFleet();

interface Orchestrator {
  cronJobs: Record<string, { options: object }>;
}

/** Creates a provider that applies the change after the timers are mounted, and before the jobs look for them. */
function changeAtStartup(change: (orchestrator: Orchestrator, cronJob: CronJob) => unknown) {
  @Injectable()
  class Change implements OnApplicationBootstrap {
    constructor(
      private readonly modules: ModulesContainer,
      private readonly registry: SchedulerRegistry,
    ) {}

    onApplicationBootstrap(): void {
      const wrappers = new DiscoveryService(this.modules).getProviders();
      const orchestrator = wrappers.find(({ name }) => name === 'SchedulerOrchestrator')!.instance as Orchestrator;
      const [cronJob] = this.registry.getCronJobs().values();
      change(orchestrator, cronJob!);
      // The orchestrator needs this field at shutdown.
      this.onModuleDestroy = () => void (orchestrator.cronJobs = {});
    }

    onModuleDestroy = (): void => undefined;
  }
  return Change;
}

/** Hides the parsed fields from us, but not from the timer. */
function replaceHourField(cronJob: CronJob, hour: unknown): void {
  const { cronTime } = cronJob;
  const methods = { sendAt: () => cronTime.sendAt(), getTimeout: () => cronTime.getTimeout() };
  Object.assign(cronJob, { cronTime: Object.assign({}, cronTime, methods, { hour }) });
}

const CRON_JOB_CHANGES: [string, (cronJob: CronJob) => unknown][] = [
  ['a parsed field is missing', (cronJob) => replaceHourField(cronJob, undefined)],
  ['a parsed field is a Set', (cronJob) => replaceHourField(cronJob, new Set([3]))],
  ['a parsed field is an array', (cronJob) => replaceHourField(cronJob, [3])],
  [
    '`isActive` is missing',
    (cronJob) => Object.defineProperty(cronJob, IS_NESTJS_10 ? 'running' : 'isActive', { value: undefined }),
  ],
];

describe('a job whose timer cannot be read', () => {
  const warning = expect.stringMatching(/Cannot read the timer of the job Report\.write/);

  it.each<[string, Parameters<typeof changeAtStartup>[0]]>([
    ['`cronJobs` is missing', (orchestrator) => Object.assign(orchestrator, { cronJobs: undefined })],
    ['`mountCron` is missing', (orchestrator) => Object.assign(orchestrator, { mountCron: undefined })],
    ['the options are copied', ({ cronJobs }) => Object.values(cronJobs).map((job) => (job.options = {}))],
    ...CRON_JOB_CHANGES.map(([name, change]): [string, Parameters<typeof changeAtStartup>[0]] => [
      name,
      (_orchestrator, cronJob) => change(cronJob),
    ]),
  ])('warns and follows its @Cron if %s', async (_name, change) => {
    await fleet.start([fleet.defineJob(Cron('0 3 * * *', { timeZone: 'UTC' })), changeAtStartup(change)]);
    await fleet.advanceTo('05T03:01');
    expect([fleet.runs, fleet.warnings]).toEqual([['05T03:00:00'], [warning]]);
  });

  it('warns and follows its @Interval if `intervals` is missing', async () => {
    const Change = changeAtStartup((orchestrator) => Object.assign(orchestrator, { intervals: undefined }));
    await fleet.start([fleet.defineJob(Interval(HOUR)), Change]);
    await fleet.advance(HOUR);
    expect([fleet.runs, fleet.warnings]).toEqual([['05T03:00:00'], [warning]]);
  });

  it('still catches up if ScheduleModule has no options, as in its early versions', async () => {
    @Injectable()
    class RemoveOptions {
      constructor(modules: ModulesContainer) {
        this.onModuleInit = () => modules.forEach(({ providers }) => providers.delete('SCHEDULE_MODULE_OPTIONS'));
      }

      readonly onModuleInit: () => void;
    }
    await fleet.storeOldRecord();
    await fleet.start([fleet.defineJob(Cron('0 1 * * *', { timeZone: 'UTC' }), { catchUp: '1d' }), RemoveOptions]);
    expect([fleet.runs, fleet.warnings]).toEqual([['05T01:00:00'], [expect.stringContaining('has missed')]]);
  });

  it.each(CRON_JOB_CHANGES)('is rejected by lockCronJob() if %s', async (_name, change) => {
    const locks = (await fleet.start()).get(LockService);
    const cronJob = new CronJob('0 3 * * *', fleet.recordRun);
    change(cronJob);
    expect(() => locks.lockCronJob('report', cronJob)).toThrow(/requires a CronJob of the `cron` package/);
  });
});

describe('a job that has no timer', () => {
  it.each([Cron('0 3 * * *'), Interval(HOUR)])('causes no warning if ScheduleModule disables it', async (timer) => {
    await fleet.start([fleet.defineJob(timer)], { cronJobs: false, intervals: false });
    expect(fleet.warnings).toEqual([]);
  });
});
