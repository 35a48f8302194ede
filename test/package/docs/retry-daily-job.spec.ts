// Runs the recipe that retries a daily job on two instances. Fake timers let its real schedule run for a day.
import { jest } from '@jest/globals';
import { type INestApplicationContext, Logger, type Type } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { LockService, memory } from 'nestjs-locked';
import { readCodeBlocks } from '../../support/manual.js';
import { boot } from '../../support/nest/application.js';
import { importCode } from './import-example.js';

interface Example {
  readonly ReportService: Type;
  readonly sendReport: jest.Mock<(day: string) => Promise<void>>;
}

const [recipe = ''] = await readCodeBlocks('docs/recipes/one-time-tasks.md', 'Retry a failed daily job');
const { ReportService, sendReport } = await importCode<Example>(`
  import { jest } from '@jest/globals';
  import { Injectable } from '@nestjs/common';
  import { Cron } from '@nestjs/schedule';
  import { currentTick, Locked, LockService } from 'nestjs-locked';
  export const sendReport = jest.fn<(day: string) => Promise<void>>();
  ${recipe}
`);

const apps: INestApplicationContext[] = [];
const advanceTo = (time: string) => jest.advanceTimersByTimeAsync(Date.parse(time) - Date.now());

afterEach(async () => {
  await Promise.all(apps.splice(0).map((app) => app.close()));
  jest.useRealTimers();
  jest.restoreAllMocks();
});

it('tries once for each tick until the report is sent, and then waits for the next day', async () => {
  jest.useFakeTimers({ now: new Date('2027-03-01T02:55Z'), doNotFake: ['nextTick', 'setImmediate'] });
  const loggedErrors = jest.spyOn(Logger.prototype, 'error').mockReturnValue();
  const attempts: string[] = [];
  sendReport.mockImplementation((day) => {
    attempts.push(`${day} at ${new Date().toISOString().slice(11, 16)}`);
    return attempts.length <= 2 ? Promise.reject(new Error('The mail server is down.')) : Promise.resolve();
  });

  const backend = memory();
  const start = () => boot({ imports: [ScheduleModule.forRoot()], providers: [ReportService] }, { backend });
  apps.push(await start(), await start());
  const getOutcome = async () => (await apps[0]?.get(LockService).jobStatus('daily-report'))?.lastRun?.outcome;

  await advanceTo('2027-03-01T03:15Z');
  expect(await getOutcome()).toBe('failed');

  await advanceTo('2027-03-02T03:25Z');
  expect(await getOutcome()).toBe('done');
  expect(attempts).toEqual([
    '2027-03-01 at 03:00',
    '2027-03-01 at 03:10',
    '2027-03-01 at 03:20',
    '2027-03-02 at 03:00',
  ]);
  expect(loggedErrors).toHaveBeenCalledTimes(2);
}, 120_000);
