import { jest } from '@jest/globals';
import { Inject } from '@nestjs/common';
import { Cron, Interval, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { CronJob } from 'cron';
import { Locked, LockModule, LockService } from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { MINUTE, SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();
const warnings = captureWarnings();

const everyMinute = (): MethodDecorator => Cron('* * * * *', { name: 'report' });
const TIMERS: [string, () => MethodDecorator][] = [
  ['@Cron', everyMinute],
  ['@Cron with waitForCompletion', () => Cron('* * * * *', { waitForCompletion: true })],
  ['@Interval', () => Interval(MINUTE)],
  ['a named @Interval', () => Interval('report', MINUTE)],
];

let jobCount = 0;

/** Each class gets a name of its own, because a process warns once per method. */
function defineJob(decorators: MethodDecorator[], work: () => unknown = () => undefined) {
  class Report {
    async write(): Promise<void> {
      fleet.recordRun();
      await work();
    }
  }
  Object.defineProperty(Report, 'name', { value: `Report${String(++jobCount)}` });
  const lock = Locked('report', { once: 'tick', catchUp: '1h' }) as MethodDecorator;
  const descriptor = Object.getOwnPropertyDescriptor(Report.prototype, 'write');
  const decorated = Reflect.decorate([...decorators, lock], Report.prototype, 'write', descriptor);
  Object.defineProperty(Report.prototype, 'write', decorated);
  return Report;
}

const NOT_RUN = /\.write was called directly and did not run.*runJob\(\)/;

function expectOneError(): void {
  expect(fleet.errors.splice(0).map(String)).toEqual([expect.stringMatching(NOT_RUN)]);
}

describe.each(TIMERS)('a job with %s', (_, timer) => {
  it('rejects a direct call that does not run, even right after a tick, and runJob() runs it', async () => {
    const Report = defineJob([timer()]);
    const app = await fleet.start([Report]);
    await fleet.advance(MINUTE);
    await expect(app.get(Report).write()).rejects.toThrow(NOT_RUN);
    expect(fleet.runs).toHaveLength(1);

    await app.get(LockService).runJob('report');
    expect(fleet.runs).toHaveLength(2);
  });

  it("is quiet about the catch-ups and the timers' calls of three instances", async () => {
    const Report = defineJob([timer()], () => sleep(10 * SECOND));
    await fleet.storeOldRecord();
    for (let i = 0; i < 3; i++) await fleet.start([Report]);
    await fleet.advance(3.5 * MINUTE);
    expect(fleet.runs).toHaveLength(4);
    expect(warnings).toEqual([]);
  });

  it('is quiet if its runs outlast its ticks', async () => {
    const Report = defineJob([timer()], () => fleet.runs.length < 3 && sleep(2.2 * MINUTE));
    for (let i = 0; i < 2; i++) await fleet.start([Report]);
    await fleet.advance(7.5 * MINUTE);
    expect(fleet.runs.at(-1)).toBe('05T02:07:00');
    expect(warnings).toEqual([]);
  });

  it("is quiet if another decorator delays the timer's call", async () => {
    const delay: MethodDecorator = (_target, _property, descriptor) => {
      const method = descriptor.value as () => unknown;
      descriptor.value = async function (this: unknown) {
        await sleep(20 * SECOND);
        return method.call(this);
      } as never;
    };
    const Report = defineJob([timer(), delay]);
    for (let i = 0; i < 2; i++) await fleet.start([Report]);
    await fleet.advance(1.5 * MINUTE);
    expect(fleet.runs).toHaveLength(1);
    expect(warnings).toEqual([]);
  });

  it('rejects a call on an instance whose timers are off, unless it runs', async () => {
    const Report = defineJob([timer()]);
    const app = await fleet.start([Report], { cronJobs: false, intervals: false });
    await fleet.advance(MINUTE - 1);
    await app.get(Report).write();
    await expect(app.get(Report).write()).rejects.toThrow(NOT_RUN);
    expect(fleet.runs).toHaveLength(1);
  });
});

it.each(['onModuleInit', 'onApplicationBootstrap'])("is quiet about the application's catch-up in %s", async (hook) => {
  const Report = defineJob([everyMinute()]);
  const starter = {
    provide: 'starter',
    inject: [Report],
    useFactory: (report: InstanceType<typeof Report>) => ({ [hook]: () => report.write() }),
  };
  for (let i = 0; i < 2; i++) await fleet.start([Report, starter]);
  expect(fleet.runs).toHaveLength(1);
  expect(warnings).toEqual([]);
});

it('fails if the application calls fireOnTick()', async () => {
  const Report = defineJob([everyMinute()]);
  const app = await fleet.start([Report]);
  await fleet.advance(MINUTE);
  await app.get(SchedulerRegistry).getCronJob('report').fireOnTick();
  await fleet.advance(0);
  expectOneError();
});

it('fails if another job calls the method', async () => {
  const Report = defineJob([Cron('0 3 1 1 *')]);
  class Closing {
    @Inject(Report) readonly report!: { write(): Promise<void> };

    @Cron('* * * * *')
    @Locked('closing', { once: 'tick' })
    async close(): Promise<void> {
      await this.report.write();
    }
  }
  await fleet.start([Report, Closing]);
  await fleet.advance(MINUTE);
  expectOneError();
});

it("is quiet about the calls of a CronJob that has replaced the job's own", async () => {
  const Report = defineJob([everyMinute()]);
  for (let i = 0; i < 2; i++) {
    const app = await fleet.start([Report]);
    const registry = app.get(SchedulerRegistry);
    const replacement = new CronJob('30 * * * * *', () => app.get(Report).write());
    registry.deleteCronJob('report');
    registry.addCronJob('report', replacement);
    replacement.start();
  }
  await fleet.advance(MINUTE);
  expect(fleet.runs).toEqual(['05T02:00:30']);
  expect(warnings).toEqual([]);
});

it('rejects a call that the shutdown has skipped', async () => {
  const Report = defineJob([everyMinute()]);
  const app = await fleet.start([Report]);
  const report = app.get(Report);
  await fleet.stop();
  await expect(report.write()).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
});

it('only warns, once, if `strict` allows it', async () => {
  const Report = defineJob([everyMinute()]);
  const app = await fleet.start([Report], {}, { strict: { allow: ['job-not-due'] } });
  await app.get(Report).write();
  await app.get(Report).write();
  expect(warnings).toEqual([expect.stringMatching(NOT_RUN)]);
});

it.each([false, true])('is quiet if a stall makes the timer fire twice (waitForCompletion: %s)', async (waits) => {
  const Report = defineJob([Cron('* * * * *', { name: 'report', waitForCompletion: waits })]);
  const app = await fleet.start([Report]);
  // The process stalls while `cron` computes its next delay, which is then negative.
  jest.spyOn(app.get(SchedulerRegistry).getCronJob('report').cronTime, 'getTimeout').mockReturnValueOnce(-10);
  jest.spyOn(console, 'warn').mockImplementation(() => undefined);
  await fleet.advance(MINUTE);
  expect([fleet.runs, fleet.errors, warnings]).toEqual([['05T02:01:00'], [], []]);
});

it("is quiet about a timer's call that had to wait for a call of fireOnTick()", async () => {
  const timer = Cron('* * * * *', { name: 'report', waitForCompletion: true });
  const Report = defineJob([timer], () => fleet.runs.length === 1 && sleep(MINUTE));
  const first = await fleet.start([Report]);
  const cronJob = first.get(SchedulerRegistry).getCronJob('report');
  void cronJob.stop();
  await fleet.advanceTo('05T02:01:30');
  cronJob.start();
  void cronJob.fireOnTick();
  await fleet.advance(SECOND);
  await fleet.start([Report]);
  await fleet.advanceTo('05T02:02:40');
  expect([fleet.runs, fleet.errors, warnings]).toEqual([['05T02:01:00', '05T02:02:00'], [], []]);
});

it('is quiet after fake.timeout() in an application whose LockService is fake', async () => {
  const Report = defineJob([everyMinute()]);
  const fake = provideFakeLocks();
  const module = await Test.createTestingModule({
    imports: [ScheduleModule.forRoot(), LockModule.forRoot({ backend: fleet.backend })],
    providers: [Report],
  })
    .overrideProvider(LockService)
    .useValue(fake.locks)
    .compile();
  await module.init();
  fake.timeout('report');
  await fleet.advance(MINUTE);
  await module.get(Report).write();
  await module.close();
  expect([fleet.runs, warnings]).toEqual([[], []]);
});
