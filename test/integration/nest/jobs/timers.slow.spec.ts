import { Injectable, type OnApplicationBootstrap } from '@nestjs/common';
import { Cron, Interval, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import { CronJob, CronTime } from 'cron';
import { Locked, LockService } from 'nestjs-locked';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { formatTime, MINUTE, SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();
const UTC = { timeZone: 'UTC' };

describe('an @Interval whose delay is a string', () => {
  const definePoll = (delay: unknown) => fleet.defineJob(Interval('poll', delay as number));

  it('runs once per tick', async () => {
    await fleet.start([definePoll('1000')]);
    await fleet.start([definePoll('1000')]);
    await fleet.advance(3 * SECOND);
    expect(fleet.runs).toEqual(['05T02:00:01', '05T02:00:02', '05T02:00:03']);
  });

  it('repairs the invalid record that release 3d77914 has stored', async () => {
    const record = { settled: '2026-05-05T01:00:00.000Z', next: '17779428000001000' };
    await fleet.backend.marks!.replace('report', undefined, JSON.stringify(record));
    await fleet.start([definePoll(1_000)]);
    expect((await fleet.backend.marks!.read('report')).text).toContain('"next":"2026-05-05T02:00:01.000Z"');
    await fleet.advance(SECOND);
    expect(fleet.runs).toEqual(['05T02:00:00', '05T02:00:01']);
  });

  it('warns if the delay is not a number', async () => {
    await fleet.start([definePoll('soon')]);
    expect(fleet.warnings).toEqual([expect.stringContaining('The @Interval of Report.write is soon')]);
  });
});

describe('a @Cron job', () => {
  it.each(['report', undefined])('follows setTime(), with the name %s', async (name) => {
    const Report = fleet.defineJob(Cron('0 3 * * *', { ...UTC, ...(name && { name }) }));
    for (const app of [await fleet.start([Report]), await fleet.start([Report])]) {
      for (const cronJob of app.get(SchedulerRegistry).getCronJobs().values())
        cronJob.setTime(new CronTime('* * * * * *'));
    }
    await fleet.advance(3 * SECOND);
    expect(fleet.runs).toEqual(['05T02:00:01', '05T02:00:02', '05T02:00:03']);
  });

  it('follows a CronJob that replaces it under the same name', async () => {
    const Report = fleet.defineJob(Cron('0 3 * * *', { ...UTC, name: 'report' }));
    const app = await fleet.start([Report]);
    const registry = app.get(SchedulerRegistry);
    registry.deleteCronJob('report');
    registry.addCronJob('report', new CronJob('* * * * * *', () => app.get(Report).write(), null, true));
    await fleet.advance(2 * SECOND);
    expect(fleet.runs).toEqual(['05T02:00:01', '05T02:00:02']);
  });

  it.each([
    ['0 6 * * *', 'UTC+3'],
    ['30 21 * * *', 'utc-5:30'],
    ['0 5 * * *', 'europe/berlin'],
  ])('runs %s in the time zone %s', async (expression, timeZone) => {
    await fleet.start([fleet.defineJob(Cron(expression, { timeZone }))]);
    await fleet.advanceTo('06T03:00:01');
    expect(fleet.runs).toEqual(['05T03:00:00', '06T03:00:00']);
  });

  it('starts with a plain @Locked in the time zone UTC+3', async () => {
    class Report {
      @Cron('0 6 * * *', { timeZone: 'UTC+3' })
      @Locked('report')
      write(): Promise<void> {
        fleet.runs.push(formatTime(new Date()));
        return Promise.resolve();
      }
    }
    await fleet.start([Report]);
    await fleet.advanceTo('05T03:00:01');
    expect(fleet.runs).toEqual(['05T03:00:00']);
  });

  it('catches up on Monday for `0 0 1/1 * 1`', async () => {
    await fleet.storeOldRecord();
    await fleet.start([fleet.defineJob(Cron('0 0 1/1 * 1', UTC), { catchUp: '7d' })]);
    expect(fleet.runs).toEqual(['04T00:00:00']);
  });

  it('runs on Sunday for the weekday `1/2`', async () => {
    await fleet.start([fleet.defineJob(Cron('0 0 * * 1/2', UTC))]);
    await fleet.advanceTo('11T00:00:01');
    expect(fleet.runs).toEqual(['06T00:00:00', '08T00:00:00', '10T00:00:00', '11T00:00:00']);
  });

  it('runs every hour for `*/90 * * * *`', async () => {
    await fleet.start([fleet.defineJob(Cron('*/90 * * * *', UTC))]);
    await fleet.advanceTo('05T04:59:00');
    expect(fleet.runs).toEqual(['05T03:00:00', '05T04:00:00']);
  });

  it('runs the newest tick after a long run, even with `waitForCompletion`', async () => {
    const timer = Cron('* * * * *', { waitForCompletion: true });
    const Report = fleet.defineJob(timer, {}, () => (fleet.runs.length === 1 ? sleep(2.5 * MINUTE) : undefined));
    await fleet.start([Report]);
    await fleet.start([Report]);
    await fleet.advanceTo('05T02:04:30');
    expect(fleet.runs).toEqual(['05T02:01:00', '05T02:03:00', '05T02:04:00']);
  });

  it('does not run a dropped tick after the timer was stopped', async () => {
    const timer = Cron('* * * * *', { name: 'report', waitForCompletion: true });
    const app = await fleet.start([fleet.defineJob(timer, {}, () => sleep(1.5 * MINUTE))]);
    await fleet.advanceTo('05T02:02:10');
    void app.get(SchedulerRegistry).getCronJob('report').stop();
    await fleet.advance(5 * MINUTE);
    // `@nestjs/schedule` 4 has no `waitForCompletion`, so it has already made the call for the second tick.
    expect(fleet.runs).toEqual(IS_NESTJS_10 ? ['05T02:01:00', '05T02:02:00'] : ['05T02:01:00']);
  });

  it('runs the most recent tick once if the application calls the method and no timer is mounted', async () => {
    const Report = fleet.defineJob(Cron('0 4 * * *', { timeZone: 'UTC+3' }));
    const app = await fleet.start([Report], { cronJobs: false });
    await app.get(Report).write();
    await expect(app.get(Report).write()).rejects.toThrow('was called directly');
    expect(fleet.runs).toEqual(['05T01:00:00']);
  });
});

describe('catchUp', () => {
  const catchUp = '1d';
  beforeEach(() => fleet.storeOldRecord());

  it('waits for `initialDelay`', async () => {
    await fleet.start([fleet.defineJob(Cron('0 1 * * *', { ...UTC, initialDelay: MINUTE }), { catchUp })]);
    await fleet.advance(MINUTE - 1);
    // `@nestjs/schedule` 4 has no such option.
    expect(fleet.runs).toEqual(IS_NESTJS_10 ? ['05T01:00:00'] : []);
    await fleet.advance(SECOND);
    expect(fleet.runs).toEqual(['05T01:00:00']);
  });

  it('waits until the application starts a disabled job', async () => {
    const timer = Cron('0 1 * * *', { ...UTC, name: 'report', disabled: true });
    const app = await fleet.start([fleet.defineJob(timer, { catchUp })]);
    expect(fleet.runs).toEqual([]);
    app.get(SchedulerRegistry).getCronJob('report').start();
    await fleet.advance(0);
    expect(fleet.runs).toEqual(['05T01:00:00']);
  });

  it.each<[string, MethodDecorator, (registry: SchedulerRegistry) => unknown]>([
    ['deleted a cron job', Cron('0 1 * * *', { name: 'report' }), (registry) => registry.deleteCronJob('report')],
    ['stopped a cron job', Cron('0 1 * * *', { name: 'report' }), (registry) => registry.getCronJob('report').stop()],
    ['deleted an interval', Interval('report', MINUTE), (registry) => registry.deleteInterval('report')],
    [
      'deleted an unnamed interval',
      Interval(MINUTE),
      (registry) => registry.deleteInterval(registry.getIntervals()[0]!),
    ],
  ])('does not run if the application has %s at startup', async (_name, timer, unmount) => {
    @Injectable()
    class Switch implements OnApplicationBootstrap {
      constructor(private readonly registry: SchedulerRegistry) {}

      onApplicationBootstrap(): void {
        unmount(this.registry);
      }
    }
    await fleet.start([fleet.defineJob(timer, { catchUp }), Switch]);
    expect(fleet.runs).toEqual([]);
  });

  it('does not run if another decorator has replaced the @Cron', async () => {
    const timer: MethodDecorator = (...target) => {
      Cron('0 1 * * *')(...target);
      Timeout(MINUTE)(...target);
    };
    await fleet.start([fleet.defineJob(timer, { catchUp })]);
    expect([fleet.runs, fleet.warnings]).toEqual([[], []]);
  });

  it('runs for an @Interval that is mounted', async () => {
    await fleet.start([fleet.defineJob(Interval(MINUTE), { catchUp })]);
    expect(fleet.runs).toEqual(['05T02:00:00']);
  });
});

describe('a job class with one instance per tenant', () => {
  const provide = (Report: new (tenant: string) => object) =>
    ['a', 'b', 'c'].map((tenant) => ({ provide: tenant, useFactory: () => new Report(tenant) }));

  it('is refused if the instances share the key', async () => {
    await expect(fleet.start(provide(fleet.defineJob(Cron('0 3 * * *'))))).rejects.toThrow(
      /several instances with the same key.*Report\.write.*key function/,
    );
  });

  it('runs each instance as a job of its own if a function builds the key', async () => {
    class Report {
      constructor(readonly tenant: string) {}

      @Cron('0 3 * * *', UTC)
      @Locked(
        function (this: Report) {
          return `report:${this.tenant}`;
        },
        { once: 'tick' },
      )
      write(): Promise<void> {
        fleet.runs.push(`${this.tenant} ${formatTime(new Date())}`);
        return Promise.resolve();
      }
    }
    const apps = [await fleet.start(provide(Report)), await fleet.start(provide(Report))];
    for (const app of apps) {
      const [, second] = app.get(SchedulerRegistry).getCronJobs().values();
      second!.setTime(new CronTime('30 2 * * *', 'UTC'));
    }
    await fleet.advanceTo('05T03:01:00');
    await apps[0]!.get(LockService).runJob('report:c');
    expect(fleet.runs).toEqual(['b 05T02:30:00', 'a 05T03:00:00', 'c 05T03:00:00', 'c 05T03:01:00']);
    expect(fleet.warnings).toEqual([]);
  });
});

describe('two jobs whose keys are only equal with the namespace of the module', () => {
  it('are refused', async () => {
    class Reports {
      @Cron('0 3 * * *', UTC)
      @Locked('report', { once: 'tick' })
      early(): Promise<void> {
        fleet.recordRun();
        return Promise.resolve();
      }

      @Cron('0 4 * * *', UTC)
      @Locked('report', { once: 'tick', namespace: 'shop' })
      late(): Promise<void> {
        fleet.recordRun();
        return Promise.resolve();
      }
    }
    await expect(fleet.start([Reports], {}, { namespace: 'shop' })).rejects.toThrow(
      'Reports.early and Reports.late use the same key',
    );
  });
});
