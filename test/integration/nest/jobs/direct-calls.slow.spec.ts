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

function expectOneWarning({ name }: { name: string }): void {
  const pattern = String.raw`^NESTJS_LOCKED_JOB ${name}\.write was called directly and did not run.*runJob\(\)`;
  expect(warnings).toEqual([expect.stringMatching(pattern)]);
}

describe.each(TIMERS)('a job with %s', (_, timer) => {
  it('warns once about skipped direct calls, even right after a tick, and runJob() runs it', async () => {
    const Report = defineJob([timer()]);
    const app = await fleet.start([Report]);
    await fleet.advance(MINUTE);
    await app.get(Report).write();
    await app.get(Report).write();
    expect(fleet.runs).toHaveLength(1);
    expectOneWarning(Report);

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

  it('warns on an instance whose timers are off, but not about a call that runs', async () => {
    const Report = defineJob([timer()]);
    const app = await fleet.start([Report], { cronJobs: false, intervals: false });
    await fleet.advance(MINUTE - 1);
    await app.get(Report).write();
    const [runs, earlierWarnings] = [fleet.runs.length, [...warnings]];
    await app.get(Report).write();
    expect([runs, earlierWarnings]).toEqual([1, []]);
    expectOneWarning(Report);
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

it('warns if the application calls fireOnTick()', async () => {
  const Report = defineJob([everyMinute()]);
  const app = await fleet.start([Report]);
  await fleet.advance(MINUTE);
  await app.get(SchedulerRegistry).getCronJob('report').fireOnTick();
  await fleet.advance(0);
  expectOneWarning(Report);
});

it('warns if another job calls the method', async () => {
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
  expectOneWarning(Report);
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

it('is quiet about a call that the shutdown has skipped', async () => {
  const Report = defineJob([everyMinute()]);
  const app = await fleet.start([Report]);
  const report = app.get(Report);
  await fleet.stop();
  await report.write();
  expect(warnings).toEqual([]);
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
