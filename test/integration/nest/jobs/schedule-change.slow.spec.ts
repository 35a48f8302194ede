import { once } from 'node:events';
import { Cron, SchedulerRegistry } from '@nestjs/schedule';
import { CronTime } from 'cron';
import { currentLease, lockChannels, type TickEvent } from 'nestjs-locked';
import { subscribeTo } from '../../../support/subscribe-to.js';
import { formatTime, HOUR, MINUTE, SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();

const deploy = (expression: string, timeZone = 'UTC', work?: () => unknown) =>
  fleet.start([fleet.defineJob(Cron(expression, { name: 'report', timeZone }), { catchUp: '1d' }, work)]);

async function expectHealthy(nextDue: string): Promise<void> {
  const status = await fleet.status();
  expect([formatTime(status.nextDue), status.overdueMs]).toEqual([nextDue, 0]);
}

describe('a deployment that moves a daily job with catchUp', () => {
  it.each([
    ['0 3 * * *', '0 5 * * *', 'UTC', ['05T03:00:00', '06T05:00:00']],
    // Both times are on the same day in Los Angeles, but not in UTC.
    ['0 9 * * *', '0 21 * * *', 'America/Los_Angeles', ['05T16:00:00', '07T04:00:00']],
  ])('from %s to %s in %s, which has passed, runs it once that day', async (before, after, timeZone, expected) => {
    await deploy(before, timeZone);
    await fleet.advanceTo(timeZone === 'UTC' ? '05T06:00' : '06T05:00');
    await fleet.stop();
    await deploy(after, timeZone);
    await deploy(after, timeZone);
    await expectHealthy(expected[1]!);
    await fleet.advance(23.5 * HOUR);
    expect(fleet.runs).toEqual(expected);
  });

  it('runs it once if the run at the old time is still in progress', async () => {
    await deploy('0 3 * * *', 'UTC', () => sleep(3 * MINUTE));
    await fleet.advanceTo('05T03:02');
    await deploy('1 3 * * *');
    await fleet.advanceTo('05T03:04');
    await deploy('1 3 * * *');
    expect(fleet.runs).toEqual(['05T03:00:00']);
    await expectHealthy('06T03:01:00');
  });

  it('runs it once if a process has died during a forced run', async () => {
    const tick = '2026-05-05T01:00:00.000Z';
    const run = { id: 'forced', tick, since: '2026-05-05T01:10:00.000Z', attempt: 0 };
    const record = { settled: tick, run, next: '2026-05-06T01:00:00.000Z' };
    await fleet.backend.marks!.replace('report', undefined, JSON.stringify(record));
    await deploy('30 1 * * *');
    await deploy('30 1 * * *');
    expect(fleet.runs).toEqual([]);
  });

  it('catches up if the job has not run that day, because the time moved forward', async () => {
    await deploy('0 20 * * *');
    await fleet.advanceTo('06T04:00');
    await fleet.stop();
    await deploy('0 3 * * *');
    expect(fleet.runs).toEqual(['05T20:00:00', '06T03:00:00']);
  });

  it('still catches up on a second tick of the day if the schedule is unchanged', async () => {
    await deploy('0 3,5 * * *');
    await fleet.advanceTo('05T04:00');
    await fleet.stop();
    await fleet.advanceTo('05T06:00');
    await deploy('0 3,5 * * *');
    expect(fleet.runs).toEqual(['05T03:00:00', '05T05:00:00']);
  });
});

describe('a deployment that interrupts the run at 03:00 and moves the job', () => {
  async function interruptRun(): Promise<void> {
    await deploy('0 3 * * *', 'UTC', () => fleet.runs.length > 1 && once(currentLease().signal, 'abort'));
    await fleet.advanceTo('06T03:02');
    await Promise.all([fleet.stop(), fleet.advance(30 * SECOND)]);
    expect(fleet.runs.splice(0)).toEqual(['05T03:00:00', '06T03:00:00']);
  }

  it.each([
    ['0 2 * * *', undefined],
    ['0 2 * * *', '1d'],
    ['0 5 * * *', undefined],
    ['0 5 * * *', '1d'],
  ] as const)('to %s finishes the interrupted tick, with catchUp %s', async (expression, catchUp) => {
    await interruptRun();
    await fleet.start([fleet.defineJob(Cron(expression, { timeZone: 'UTC' }), catchUp && { catchUp })]);
    expect([fleet.runs, (await fleet.status()).running]).toEqual([['06T03:00:00'], undefined]);
  });

  it('to a time that has passed runs it once, if another instance starts during the takeover', async () => {
    await interruptRun();
    await deploy('1 3 * * *', 'UTC', () => sleep(MINUTE));
    await deploy('1 3 * * *');
    await fleet.advance(5 * MINUTE);
    expect(fleet.runs).toEqual(['06T03:00:00']);
    await expectHealthy('07T03:01:00');
  });
});

describe('a job that changes from every second to daily', () => {
  it('is not overdue after a deployment', async () => {
    await deploy('* * * * * *');
    await fleet.advance(2 * SECOND);
    await fleet.stop();
    await deploy('0 3 * * *');
    await fleet.advance(10 * MINUTE);
    await expectHealthy('05T03:00:00');
  });

  it('is not overdue after a rolling deployment, in which the old process writes the record last', async () => {
    const old = await deploy('* * * * * *', 'UTC', () => sleep(300));
    await fleet.advance(2_600);
    await deploy('0 3 * * *');
    await fleet.advance(MINUTE + 300);
    await fleet.stop(old);
    await fleet.advance(10 * MINUTE);
    await expectHealthy('05T03:00:00');
    expect(new Set(fleet.runs).size).toBe(fleet.runs.length);
  });

  it('is not overdue after setTime()', async () => {
    const app = await deploy('* * * * * *');
    await fleet.advance(2 * SECOND);
    app.get(SchedulerRegistry).getCronJob('report').setTime(new CronTime('0 3 * * *', 'UTC'));
    await fleet.advance(10 * MINUTE);
    await expectHealthy('05T03:00:00');
  });
});

describe('the status and events of a job', () => {
  it('stay overdue if a process with the same schedule starts and does not catch up', async () => {
    const Report = fleet.defineJob(Cron('0 3 * * *', { timeZone: 'UTC' }));
    await fleet.stop(await fleet.start([Report]));
    await fleet.advanceTo('05T04:00');
    await fleet.start([Report]);
    expect((await fleet.status()).overdueMs).toBe(HOUR);
  });

  it('report no missed ticks from before the schedule changed', async () => {
    const app = await deploy('0 3 * * *');
    await fleet.advance(MINUTE);
    const events: string[] = [];
    const unsubscribe = subscribeTo<TickEvent>(lockChannels.tick, ({ what }) => void events.push(what));
    app.get(SchedulerRegistry).getCronJob('report').setTime(new CronTime('* * * * * *'));
    await fleet.advance(SECOND);
    unsubscribe();
    expect([fleet.runs, events]).toEqual([['05T02:01:01'], []]);
  });
});
