import { Cron, Interval, ScheduleModule } from '@nestjs/schedule';
import { every, type Job, Locked, type Locker, LockService } from 'nestjs-locked';
import { defineMethods, noWork } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';

const DAY_MS = 86_400_000;

/** Defines `n` jobs, and runs one tick of each. */
export async function runJobs({ keys }: Trial, locker: Locker): Promise<Job[]> {
  const jobs = keys.map((key) => locker.job(key, every(DAY_MS)));
  await Promise.all(jobs.map((job) => job.runNow(noWork)));
  return jobs;
}

function withJobs(size: number, run: (trial: Trial, locker: Locker) => Promise<unknown>): Use {
  return use(size, async (trial) => {
    const locker = trial.createLocker();
    await runJobs(trial, locker);
    await run(trial, locker);
  });
}

function startup(size: number, schedule: () => MethodDecorator): Use {
  return use(size, (t) => {
    const jobs = defineMethods(t.keys, (key) => [schedule(), Locked(key, { once: 'tick', maxHold: '1m' })]);
    return t.measure(() => t.startApplication({ imports: [ScheduleModule.forRoot()], providers: [jobs] }));
  });
}

export const JOB_USES: Uses = {
  'the startup with n `@Interval` jobs': startup(100, () => Interval(DAY_MS)),
  'the startup with n `@Cron` jobs': startup(30, () => Cron('0 3 * * *', { timeZone: 'UTC' })),
  'n calls of `scheduleJob()` and `stop()`': use(100, async (t) => {
    const locks = (await t.startApplication({})).get(LockService);
    await t.measure(async () => {
      const jobs = t.keys.map((key) => locks.scheduleJob(key, { every: DAY_MS, maxHold: '1m' }, noWork));
      await locks.jobs();
      for (const job of jobs) job.stop();
    });
  }),
  'one tick of n jobs': use(50, (t) => {
    const locker = t.createLocker();
    // Unlike a real timer, ring() need not wait for the tick.
    const tick = Date.now();
    const schedule = { lastDue: () => tick, nextDue: () => tick + DAY_MS };
    return t.atOnce((key) => locker.job(key, schedule).ring(noWork));
  }),
  'n runs of one job': use(50, (t) => {
    const job = t.createLocker().job(t.key, every(DAY_MS));
    return t.inTurn(() => job.runNow(noWork));
  }),
  '`jobs()` with n jobs': withJobs(150, (t, locker) => t.measure(() => locker.jobs())),
  '`jobStatus()` of n jobs': withJobs(150, (t, locker) => t.inTurn((key) => locker.jobStatus(key))),
  '`pauseJob()` and `resumeJob()` of n jobs': withJobs(50, async (t, locker) => {
    await t.inTurn((key) => locker.pauseJob(key, { reason: 'Benchmark' }));
    await t.inTurn((key) => locker.resumeJob(key));
  }),
  '`forgetJob()` of n jobs': use(150, async (t) => {
    const locker = t.createLocker();
    for (const job of await runJobs(t, locker)) job.remove();
    await t.inTurn((key) => locker.forgetJob(key));
  }),
};
