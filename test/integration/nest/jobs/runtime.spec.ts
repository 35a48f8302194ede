import { jest } from '@jest/globals';
import { Cron, SchedulerRegistry } from '@nestjs/schedule';
import { CronJob, CronTime } from 'cron';
import { Locked, LockKeyError, LockService, type ScheduleJobOptions } from 'nestjs-locked';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { formatTime, HOUR, MINUTE, SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();
const startLocks = async (): Promise<LockService> => (await fleet.start()).get(LockService);

describe('LockService.scheduleJob()', () => {
  it.each<[ScheduleJobOptions, string[]]>([
    [{ cron: '30 5,6 * * *', timeZone: 'UTC+3' }, ['05T02:30:00', '05T03:30:00']],
    [{ every: '1h' }, ['05T03:00:00', '05T04:00:00']],
  ])('runs each tick of %j once across two applications', async (options, expected) => {
    for (const locks of [await startLocks(), await startLocks()]) locks.scheduleJob('report', options, fleet.recordRun);
    await fleet.advance(2 * HOUR);
    expect(fleet.runs).toEqual(expected);
  });

  it('catches up on a missed tick', async () => {
    await fleet.storeOldRecord();
    (await startLocks()).scheduleJob('report', { every: '1h', catchUp: '1h' }, fleet.recordRun);
    await fleet.advance(0);
    expect(fleet.runs).toEqual(['05T02:00:00']);
  });

  it('replaces a job with the same key without interrupting its run', async () => {
    const locks = await startLocks();
    const first = locks.scheduleJob('report', { every: '1m' }, async ({ signal }) => {
      await sleep(30 * SECOND);
      fleet.runs.push(signal.aborted ? 'interrupted' : 'first');
    });
    await fleet.advanceTo('05T02:01:10');
    locks.scheduleJob('report', { every: '5m' }, fleet.recordRun);
    first.stop();
    await fleet.advanceTo('05T02:09');
    expect(fleet.runs).toEqual(['first', '05T02:05:00']);
    expect(formatTime((await fleet.status()).nextDue)).toBe('05T02:10:00');
  });

  it('loses no tick if the job is replaced just before its timer fires', async () => {
    const locks = await startLocks();
    const schedule = () => locks.scheduleJob('report', { every: '1m' }, fleet.recordRun);
    setTimeout(schedule, MINUTE - 500);
    schedule();
    await fleet.advanceTo('05T02:02:30');
    expect(fleet.runs).toEqual(['05T02:01:00', '05T02:02:00']);
  });

  it('runs the first tick of a new job if the backend only becomes available after that tick', async () => {
    const locks = await startLocks();
    const marks = fleet.backend.marks!;
    const read = marks.read.bind(marks);
    await fleet.advanceTo('05T02:59:59.500');
    const available = sleep(SECOND);
    jest.spyOn(marks, 'read').mockImplementation((...args) => available.then(() => read(...args)));
    locks.scheduleJob('report', { cron: '0 3 * * *', timeZone: 'UTC' }, fleet.recordRun);
    await fleet.advance(MINUTE);
    expect(fleet.runs).toEqual(['05T03:00:00']);
  });

  it('stops a job, whose key can then be scheduled again', async () => {
    const locks = await startLocks();
    locks.scheduleJob('report', { every: '1m' }, fleet.recordRun).stop();
    await fleet.advanceTo('05T02:02:30');
    await expect(locks.runJob('report')).rejects.toThrow(/no job with the key "report"/);
    locks.scheduleJob('report', { every: '1m' }, fleet.recordRun);
    await fleet.advance(MINUTE);
    expect(fleet.runs).toEqual(['05T02:02:00', '05T02:03:00']);
  });

  it('logs an error from the callback, continues, and leaves no timer after shutdown', async () => {
    const fault = new Error('callback failed');
    (await startLocks()).scheduleJob('report', { every: '1m' }, () => Promise.reject(fault));
    await fleet.advance(2 * MINUTE);
    expect(fleet.errors.splice(0)).toEqual([fault, fault]);
    await fleet.stop();
    await fleet.advance(MINUTE);
    expect(jest.getTimerCount()).toBe(0);
  });

  it.each<[object, RegExp]>([
    [{}, /exactly one/],
    [{ cron: '* * * * *', every: '1m' }, /exactly one/],
    [{ cron: '61 * * * *' }, /"61 \* \* \* \*" has an invalid minute field/],
    [{ cron: '0 0 30 2 *' }, /never due/],
    [{ cron: '* * * * *', timeZone: 'Mars/Olympus' }, /`timeZone` is unknown/],
    [{ every: '1m', timeZone: 'UTC' }, /only applies to `cron`/],
    [{ every: '1000' }, /needs a unit/],
    [{ every: '1m', wait: 0 }, /`wait` is unknown/],
    [{ every: '1m', lease: 1 }, /`lease` must be/],
  ])('rejects %j, and keeps the earlier job', async (options, message) => {
    const locks = await startLocks();
    locks.scheduleJob('report', { every: '1m' }, fleet.recordRun);
    expect(() => locks.scheduleJob('report', options, fleet.recordRun)).toThrow(message);
    await fleet.advance(MINUTE);
    expect(fleet.runs).toEqual(['05T02:01:00']);
  });

  it.each(['report:undefined', 'report:<id>', 'report:NaN'])(
    'leaves no timer if it refuses the key %s',
    async (key) => {
      const locks = await startLocks();
      expect(() => locks.scheduleJob(key, { every: '1m' }, fleet.recordRun)).toThrow(LockKeyError);
      await fleet.stop();
      await fleet.advance(MINUTE);
      expect([fleet.errors.splice(0), jest.getTimerCount()]).toEqual([[], 0]);
    },
  );

  it('rejects the key of a @Locked job', async () => {
    const locks = (await fleet.start([fleet.defineJob(Cron('0 3 * * *'))])).get(LockService);
    expect(() => locks.scheduleJob('report', { every: '1m' }, fleet.recordRun)).toThrow(/Report\.write already uses/);
  });
});

describe('LockService.lockCronJob()', () => {
  it('runs each tick of a job from addCronJob() once across two applications, and follows setTime()', async () => {
    const cronJobs = [await fleet.start(), await fleet.start()].map((app) => {
      const cronJob = new CronJob('* * * * *', fleet.recordRun);
      app.get(LockService).lockCronJob('report', cronJob);
      app.get(SchedulerRegistry).addCronJob('report', cronJob);
      cronJob.start();
      return cronJob;
    });
    await fleet.advanceTo('05T02:02:10');
    for (const cronJob of cronJobs) cronJob.setTime(new CronTime('30 * * * * *'));
    await fleet.advance(30 * SECOND);
    expect(fleet.runs).toEqual(['05T02:01:00', '05T02:02:00', '05T02:02:30']);
  });

  it('catches up when the timer starts, and passes errors to the errorHandler', async () => {
    await fleet.storeOldRecord();
    const fault = new Error('callback failed');
    const errorHandler = jest.fn();
    const cronJob = CronJob.from({ cronTime: '* * * * *', onTick: () => Promise.reject(fault), errorHandler });
    const job = (await startLocks()).lockCronJob('report', cronJob, { catchUp: '1h' });
    await fleet.advance(SECOND);
    expect(errorHandler).not.toHaveBeenCalled();
    cronJob.start();
    await fleet.advance(0);
    job.stop();
    await fleet.advance(2 * MINUTE);
    // The `cron` of `@nestjs/schedule` 4 has no `errorHandler`, so the error is logged.
    if (IS_NESTJS_10) expect(fleet.errors.splice(0)).toEqual([fault]);
    else expect(errorHandler.mock.calls).toEqual([[fault]]);
  });

  it('stops an earlier CronJob with the same key, and reports it if that CronJob is started again', async () => {
    const locks = await startLocks();
    const first = new CronJob('* * * * *', fleet.recordRun, null, true);
    locks.lockCronJob('report', first);
    locks.lockCronJob('report', new CronJob('*/2 * * * *', fleet.recordRun, null, true));
    await fleet.advanceTo('05T02:02:30');
    expect(fleet.errors).toEqual([]);
    first.start();
    await fleet.advance(MINUTE);
    expect(fleet.runs).toEqual(['05T02:02:00']);
    expect(String(fleet.errors.splice(0))).toMatch(/started again after its job was stopped or replaced/);
  });

  it("rejects a `timeZone` that is not the CronJob's", async () => {
    const locks = await startLocks();
    const cronJob = new CronJob('0 3 * * *', fleet.recordRun, null, false, 'Asia/Tokyo');
    expect(() => locks.lockCronJob('report', cronJob, { timeZone: 'UTC' })).toThrow(/time zone of the CronJob/);
  });

  it('accepts a CronJob whose first key it has refused', async () => {
    const locks = await startLocks();
    const cronJob = new CronJob('* * * * *', fleet.recordRun);
    expect(() => locks.lockCronJob('report:undefined', cronJob)).toThrow(LockKeyError);
    locks.lockCronJob('report', cronJob);
    cronJob.start();
    await fleet.advance(MINUTE);
    expect(fleet.runs).toEqual(['05T02:01:00']);
  });

  it('rejects another object, and a CronJob that is already locked', async () => {
    const locks = await startLocks();
    const cronJob = new CronJob('* * * * *', fleet.recordRun);
    locks.lockCronJob('report', cronJob);
    expect(() => locks.lockCronJob('other', cronJob)).toThrow(/already called for this CronJob/);
    expect(() => locks.lockCronJob('other', '* * * * *' as never)).toThrow(/requires a CronJob/);
  });
});

describe('LockService.runJob()', () => {
  it('runs a failed tick again, which a plain call does not', async () => {
    const fault = new Error('callback failed');
    const work = () => (fleet.runs.length <= 2 ? Promise.reject(fault) : undefined);
    const Report = fleet.defineJob(Cron('0 3 * * *', { timeZone: 'UTC' }), { namespace: 'billing' }, work);
    const app = await fleet.start([Report]);
    const runJob = () => app.get(LockService).runJob('report', { namespace: 'billing' });
    await fleet.advanceTo('05T09:00');
    expect(fleet.errors.splice(0)).toEqual([fault]);
    await expect(app.get(Report).write()).rejects.toThrow('was called directly');
    expect(fleet.runs).toHaveLength(1);
    await expect(runJob()).rejects.toBe(fault);
    await runJob();
    const { lastRun } = await app.get(LockService).jobStatus('report', { namespace: 'billing' });
    expect([lastRun?.outcome, formatTime(lastRun?.startedAt)]).toEqual(['done', '05T09:00:00']);
    await fleet.advanceTo('06T03:01');
    expect(fleet.runs).toEqual(['05T03:00:00', '05T03:00:00', '05T03:00:00', '06T03:00:00']);
  });

  it('runs a job in an application whose timers are disabled, and a job that was created at run time', async () => {
    const Report = fleet.defineJob(Cron('0 1 * * *', { timeZone: 'UTC' }));
    const locks = (await fleet.start([Report], { cronJobs: false })).get(LockService);
    locks.scheduleJob('sync', { every: '1h' }, fleet.recordRun);
    await locks.runJob('report');
    await locks.runJob('sync');
    expect(fleet.runs).toEqual(['05T01:00:00', '05T02:00:00']);
  });

  it('does not force a later call from a timer that the run has started', async () => {
    let later: Promise<unknown> | undefined;
    class Report {
      @Cron('0 1 * * *', { timeZone: 'UTC' })
      @Locked('report', { once: 'tick' })
      write(): Promise<void> {
        fleet.recordRun();
        later ??= sleep(SECOND).then(() => this.write().catch(String));
        return Promise.resolve();
      }
    }
    await (await fleet.start([Report])).get(LockService).runJob('report');
    await fleet.advance(SECOND);
    expect(await later).toContain('was called directly');
    expect(fleet.runs).toHaveLength(1);
  });
});
