import { Cron, Interval } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { LockService } from 'nestjs-locked';
import { Gate } from '../../../support/gate.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();
const EVERY_SECOND = '* * * * * *';
const MAX_HOLD = { maxHold: '1500ms' } as const;

const findWarnings = (text: string): string[] => fleet.warnings.filter((line) => line.includes(text));

it.each([
  ['@Cron', () => Cron(EVERY_SECOND)],
  ['@Interval', () => Interval(SECOND)],
])('records a slow %s job as done, although each run outlasts `maxHold`', async (_name, createTimer) => {
  let isSlow = true;
  await fleet.start([fleet.defineJob(createTimer(), MAX_HOLD, () => isSlow && sleep(2.5 * SECOND))]);
  await fleet.advance(12 * SECOND);
  expect(fleet.runs).toHaveLength(6);
  expect((await fleet.status()).lastRun?.outcome).toBe('done');

  isSlow = false;
  await fleet.advance(5 * SECOND);
});

describe('a job with `waitForCompletion` that outlasts `maxHold`', () => {
  const options = { waitForCompletion: true };
  let gate: Gate;
  beforeEach(() => void (gate = new Gate()));

  const work = () => (fleet.runs.length === 1 ? gate.opened : undefined);
  const starts: Record<string, () => Promise<unknown>> = {
    'a tick': () => fleet.start([fleet.defineJob(Cron(EVERY_SECOND, options), MAX_HOLD, work)]),
    async 'a catch-up'() {
      await fleet.storeOldRecord();
      await fleet.start([fleet.defineJob(Cron(EVERY_SECOND, options), { ...MAX_HOLD, catchUp: '1h' }, work)]);
    },
    async 'lockCronJob()'() {
      const onTick = async (): Promise<void> => {
        fleet.recordRun();
        await work();
      };
      const cronJob = CronJob.from({ cronTime: EVERY_SECOND, onTick, ...options });
      (await fleet.start()).get(LockService).lockCronJob('report', cronJob, MAX_HOLD);
      cronJob.start();
    },
  };

  it.each(Object.keys(starts))('never overlaps itself in %s, and the log says why', async (name) => {
    await starts[name]!();
    await fleet.advance(10 * SECOND);
    const runsDuringHang = fleet.runs.length;
    gate.open();
    await fleet.advance(2 * SECOND);

    // `@nestjs/schedule` 4 and its version of `cron` have no such option.
    expect(runsDuringHang === 1).toBe(!IS_NESTJS_10);
    expect(findWarnings('With `waitForCompletion`')).toHaveLength(IS_NESTJS_10 ? 0 : 1);
    expect(fleet.runs.length).toBeGreaterThan(runsDuringHang);
  });
});
