import type { INestApplicationContext } from '@nestjs/common';
import { Cron, Interval, SchedulerRegistry } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { lockChannels, LockService, type RuntimeJobOptions, type TickEvent } from 'nestjs-locked';
import { gate, watch } from '../../../support/core/fixture.js';
import { subscribeTo } from '../../../support/subscribe-to.js';
import { formatTime, HOUR, MINUTE, SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();

type Options = Pick<RuntimeJobOptions, 'catchUp'>;
type Start = (options?: Options, work?: () => unknown) => Promise<INestApplicationContext>;

const DAILY = '0 3 * * *';

function atRunTime(create: (locks: LockService, options: Options, work: () => Promise<void>) => unknown): Start {
  return async (options = {}, work = () => undefined) => {
    const app = await fleet.start();
    create(app.get(LockService), options, async () => {
      fleet.recordRun();
      await work();
    });
    await fleet.advance(0);
    return app;
  };
}

const startCron: Start = (...args) =>
  fleet.start([fleet.defineJob(Cron(DAILY, { name: 'report', timeZone: 'UTC' }), ...args)]);
const startInterval: Start = (...args) => fleet.start([fleet.defineJob(Interval(HOUR), ...args)]);
const startEvery = atRunTime((locks, options, work) => locks.scheduleJob('report', { every: '1h', ...options }, work));

const CRON_JOBS: [string, Start][] = [
  ['@Cron', startCron],
  [
    'scheduleJob()',
    atRunTime((locks, options, work) =>
      locks.scheduleJob('report', { cron: DAILY, timeZone: 'UTC', ...options }, work),
    ),
  ],
  [
    'lockCronJob()',
    atRunTime((locks, options, work) =>
      locks.lockCronJob('report', new CronJob(DAILY, work, null, true, 'UTC'), options),
    ),
  ],
];

let missed: [string | undefined, number][];
let unsubscribe: () => void;
const getMissLogs = (): string[] => fleet.warnings.filter((warning) => warning.includes('has missed'));

beforeEach(() => {
  missed = [];
  unsubscribe = subscribeTo<TickEvent>(lockChannels.tick, ({ what, tick, count }) => {
    if (what === 'missed') missed.push([formatTime(tick), count]);
  });
});
afterEach(() => unsubscribe());

/** Deploys the job, and then lets no instance run until the given time. */
async function stayDownUntil(start: Start, time: string): Promise<void> {
  await fleet.stop(await start());
  await fleet.advanceTo(time);
}

describe.each(CRON_JOBS)('a daily job of %s', (_, start) => {
  it('catches up a tick that is five minutes old, once', async () => {
    await stayDownUntil(start, '05T03:05:00');
    await Promise.all([start(), start()]);
    expect([fleet.runs, missed, fleet.warnings]).toEqual([['05T03:00:00'], [], []]);
  });

  it('logs and counts an older tick once, and stays overdue', async () => {
    await stayDownUntil(start, '05T03:05:01');
    await Promise.all([start(), start()]);
    await start();
    expect([fleet.runs, missed]).toEqual([[], [['05T03:00:00', 1]]]);
    expect((await fleet.status()).overdueMs).toBe(301 * SECOND);

    await fleet.advanceTo('06T03:00:01');
    expect([fleet.runs, missed]).toEqual([['06T03:00:00'], [['05T03:00:00', 1]]]);
    expect(fleet.warnings).toEqual([expect.stringMatching(/"report" has missed.*05T03:00:00.*runJob\(\).*catchUp/)]);
  });

  it('logs and counts the ticks before the one that it catches up', async () => {
    await stayDownUntil(start, '07T03:01:00');
    await start();
    expect([fleet.runs, missed, getMissLogs().length]).toEqual([['07T03:00:00'], [['06T03:00:00', 2]], 1]);
  });

  it('catches up nothing in its first deployment', async () => {
    await fleet.advanceTo('05T03:00:01');
    await start();
    await start();
    expect([fleet.runs, missed, fleet.warnings]).toEqual([[], [], []]);
  });

  it('catches up nothing with `catchUp: 0`', async () => {
    await stayDownUntil(start, '05T03:00:01');
    await start({ catchUp: 0 });
    expect(fleet.runs).toEqual([]);
  });

  it('runs the tick of a pause after a deployment, and logs its error', async () => {
    const fault = new Error('callback failed');
    const first = await start();
    await first.get(LockService).pauseJob('report', { reason: 'incident' });
    await fleet.stop(first);
    await fleet.advanceTo('05T09:00:00');
    const second = await start({}, () => Promise.reject(fault));
    expect(fleet.runs).toEqual([]);

    await second.get(LockService).resumeJob('report');
    await fleet.advance(10 * SECOND);
    expect([fleet.runs, missed, fleet.errors.splice(0)]).toEqual([['05T03:00:00'], [], [fault]]);
  });
});

describe.each<[string, Start]>([
  ['@Interval', startInterval],
  ['scheduleJob()', startEvery],
])('an hourly interval of %s', (_, start) => {
  it('catches up its latest tick, whatever its age, and nothing in its first deployment', async () => {
    await stayDownUntil(start, '05T04:59:00');
    await Promise.all([start(), start()]);
    expect([fleet.runs, fleet.warnings]).toEqual([['05T04:00:00'], []]);
  });

  it('follows `catchUp`', async () => {
    await stayDownUntil(start, '05T04:59:00');
    await start({ catchUp: '10m' });
    expect(fleet.runs).toEqual([]);
  });
});

describe('an hourly @Interval whose timer fires at half past', () => {
  /** Starts a process that exits after ten seconds, and returns how often it has run the job. */
  async function runScript(): Promise<number> {
    let count = 0;
    const script = await startInterval({}, () => count++);
    await fleet.advance(10 * SECOND);
    await fleet.stop(script);
    return count;
  }

  async function startServer(): Promise<INestApplicationContext> {
    await fleet.advanceTo('05T02:30:00');
    return await startInterval();
  }

  it.each([
    ['before its first run', '05T03:10:00'],
    ['between a tick and its run', '05T04:10:00'],
    ['just before a run', '05T04:29:55'],
  ])('loses no tick to a script that starts %s', async (_, time) => {
    await startServer();
    await fleet.advanceTo(time);
    expect(await runScript()).toBe(0);

    await fleet.advanceTo('05T04:31:00');
    expect([fleet.runs, missed]).toEqual([['05T03:00:00', '05T04:00:00'], []]);
  });

  it('is caught up one interval after its last run by a process that has replaced the server', async () => {
    const server = await startServer();
    await fleet.advanceTo('05T04:10:00');
    await fleet.stop(server);
    await startInterval();

    await fleet.advanceTo('05T04:29:59');
    expect(fleet.runs).toEqual(['05T03:00:00']);
    await fleet.advanceTo('05T04:30:02');
    expect(fleet.runs).toEqual(['05T03:00:00', '05T04:00:00']);
  });

  it('runs each tick although no process lives for an hour', async () => {
    let server = await startServer();

    for (let i = 0; i < 8; i++) {
      await fleet.advance(25 * MINUTE);
      await fleet.stop(server);
      server = await startInterval();
    }

    expect([fleet.runs, missed]).toEqual([['05T03:00:00', '05T04:00:00', '05T05:00:00'], []]);
  });

  it('is caught up at once with `catchUp`', async () => {
    await startServer();
    await fleet.advanceTo('05T03:10:00');
    await startInterval({ catchUp: '1h' });
    expect(fleet.runs).toEqual(['05T03:00:00']);
  });
});

describe.each(['onModuleInit', 'onApplicationBootstrap'])('a job that is created in %s()', (hook) => {
  /** Starts an application whose startup takes a second. Returns what has happened, in order. */
  async function startSlowly(create: (locks: LockService, steps: string[]) => void): Promise<string[]> {
    const steps: string[] = [];
    const finishStartup = async (): Promise<void> => {
      await sleep(SECOND);
      steps.push('started');
    };

    await fleet.storeOldRecord();
    const starting = fleet.start([
      {
        provide: 'jobs',
        inject: [LockService],
        useFactory: (locks: LockService) => ({ [hook]: () => create(locks, steps) }),
      },
      { provide: 'slow', inject: ['jobs'], useFactory: () => ({ onApplicationBootstrap: finishStartup }) },
    ]);
    const startup = watch(starting);
    while (startup.state === 'pending') await fleet.advance(10);
    await starting;
    return steps;
  }

  it('catches up only when the application has started', async () => {
    const order = await startSlowly((locks, steps) =>
      locks.scheduleJob('report', { every: '1h' }, () => steps.push('ran')),
    );
    expect(order).toEqual(['started', 'ran']);
  });

  it('does not catch up with a callback that has been replaced by then', async () => {
    const order = await startSlowly((locks, steps) => {
      for (const name of ['old', 'new']) locks.scheduleJob('report', { every: '1h' }, () => steps.push(name));
    });
    expect(order).toEqual(['started', 'new']);
  });
});

it('does not count a tick as missed that waits for a long run on another instance', async () => {
  const timer = Cron('*/10 * * * *', { timeZone: 'UTC' });
  const run = gate();
  const Report = fleet.defineJob(timer, {}, () => run.opened);
  await fleet.start([Report]);
  await fleet.advanceTo('05T02:27:00');
  await fleet.start([Report]);
  run.open();
  await fleet.advance(SECOND);
  expect([fleet.runs, missed]).toEqual([['05T02:10:00', '05T02:20:00'], []]);
});

it('neither catches up nor counts a tick of a disabled job', async () => {
  await stayDownUntil(startCron, '06T03:01:00');
  await fleet.start([fleet.defineJob(Cron(DAILY, { timeZone: 'UTC', disabled: true }))]);
  expect([fleet.runs, missed]).toEqual([[], []]);
});

it('does not run the tick of a pause if the timer has been stopped since', async () => {
  const app = await startCron();
  await app.get(LockService).pauseJob('report', { reason: 'incident' });
  await fleet.advanceTo('05T03:01:00');
  app.get(SchedulerRegistry).deleteCronJob('report');
  await app.get(LockService).resumeJob('report');
  await fleet.advance(10 * SECOND);
  expect(fleet.runs).toEqual([]);
});

it('rejects a direct call of a paused job', async () => {
  const Report = fleet.defineJob(Cron(DAILY, { timeZone: 'UTC' }));
  const app = await fleet.start([Report]);
  await app.get(LockService).pauseJob('report', { reason: 'incident' });
  await fleet.advanceTo('05T03:01:00');
  await expect(app.get(Report).write()).rejects.toThrow('was called directly');
});

it('does not run a rejected direct call after the pause, on an instance without timers', async () => {
  const Report = fleet.defineJob(Cron(DAILY, { timeZone: 'UTC' }));
  await fleet.stop(await fleet.start([Report]));
  const web = await fleet.start([Report], { cronJobs: false });
  await web.get(LockService).pauseJob('report', { reason: 'incident' });
  await fleet.advanceTo('05T03:01:00');
  const calling = web.get(Report).write();
  await expect(calling).rejects.toThrow('was called directly');

  await web.get(LockService).resumeJob('report');
  await fleet.advance(10 * SECOND);
  expect(fleet.runs).toEqual([]);
  await expect(calling).rejects.toThrow('not paused');
});

it('reports the period of a job only while it has an @Interval, whose timer can be that late', async () => {
  const periods = [];

  for (const start of [startInterval, startEvery, startInterval, startCron]) {
    await fleet.stop(await start());
    periods.push((await fleet.status()).intervalMs);
  }

  expect(periods).toEqual([HOUR, undefined, HOUR, undefined]);
});
