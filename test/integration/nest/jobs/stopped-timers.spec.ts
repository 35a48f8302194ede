import type { INestApplicationContext } from '@nestjs/common';
import { Cron, Interval, SchedulerRegistry } from '@nestjs/schedule';
import { CronJob, CronTime } from 'cron';
import { Locker, LockService } from 'nestjs-locked';
import { MINUTE, SECOND, useFleet } from './fleet.js';

const fleet = useFleet();

type Start = () => Promise<INestApplicationContext>;
type Change = (registry: SchedulerRegistry) => unknown;

const withTimer = (createTimer: () => MethodDecorator) => () => fleet.start([fleet.defineJob(createTimer())]);
const startCron = withTimer(() => Cron('* * * * *', { name: 'report' }));
const startOneTime = withTimer(() => Cron(new Date('2026-05-05T02:01:00Z'), { name: 'report' }));

const startLockedCronJob: Start = async () => {
  const app = await fleet.start();
  const cronJob = new CronJob('* * * * *', fleet.recordRun);
  app.get(LockService).lockCronJob('report', cronJob);
  app.get(SchedulerRegistry).addCronJob('report', cronJob);
  cronJob.start();
  return app;
};

const stop: Change = (registry) => registry.getCronJob('report').stop();
const restart: Change = (registry) => {
  stop(registry);
  registry.getCronJob('report').start();
};
const deleteCronJob: Change = (registry) => registry.deleteCronJob('report');
const deleteInterval: Change = (registry) => registry.deleteInterval(registry.getIntervals()[0]!);

/** Makes two instances wait for the tick of 02:01, changes their timers, and then frees the job's lock. */
async function changeStandbys(start: Start, change: Change): Promise<void> {
  const apps = [await start(), await start()];
  const other = new Locker(fleet.backend);
  await fleet.advance(MINUTE - 2 * SECOND);
  const lease = await other.acquire('report');
  await fleet.advance(5 * SECOND);

  for (const app of apps) void change(app.get(SchedulerRegistry));
  await lease.release();
  await fleet.advance(10 * SECOND);
  await other.close();
}

it.each<[string, Start, Change]>([
  ['stop() of a @Cron', startCron, stop],
  ['deleteCronJob()', startCron, deleteCronJob],
  [
    'stop() with waitForCompletion',
    withTimer(() => Cron('* * * * *', { name: 'report', waitForCompletion: true })),
    stop,
  ],
  ['stop() of a @Cron with a date', startOneTime, stop],
  ['deleteInterval() of a named interval', withTimer(() => Interval('report', MINUTE)), deleteInterval],
  ['deleteInterval() of an unnamed interval', withTimer(() => Interval(MINUTE)), deleteInterval],
  ['stop() after lockCronJob()', startLockedCronJob, stop],
  ['deleteCronJob() after lockCronJob()', startLockedCronJob, deleteCronJob],
])('a standby does not take over after %s', async (_, start, change) => {
  await changeStandbys(start, change);
  expect(fleet.runs).toEqual([]);
});

it.each<[string, Start, Change]>([
  ['the only tick of a @Cron with a date', startOneTime, () => undefined],
  ['setTime()', startCron, (registry) => registry.getCronJob('report').setTime(new CronTime('0 * * * * *'))],
  ['stop() and start()', startCron, restart],
])('a standby still takes over after %s', async (_, start, change) => {
  await changeStandbys(start, change);
  expect(fleet.runs).toEqual(['05T02:01:00']);
});

it('runs a job whose timer is stopped if the application calls it', async () => {
  const Report = fleet.defineJob(Cron('* * * * *', { name: 'report' }));
  const app = await fleet.start([Report]);
  await stop(app.get(SchedulerRegistry));
  await fleet.advance(MINUTE);
  await app.get(Report).write();
  await app.get(LockService).runJob('report');
  expect(fleet.runs).toEqual(['05T02:01:00', '05T02:01:00']);
});

it('does not catch up if the timer is stopped before the backend has replied', async () => {
  await fleet.storeOldRecord();
  const locks = (await fleet.start()).get(LockService);
  const cronJob = new CronJob('* * * * *', fleet.recordRun, null, true);
  locks.lockCronJob('report', cronJob, { catchUp: '1h' });
  void cronJob.stop();
  await fleet.advance(SECOND);
  expect(fleet.runs).toEqual([]);
});
