import { jest } from '@jest/globals';
import type { INestApplicationContext } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { type LockedOptions, Locked, memory } from 'nestjs-locked';
import { boot } from '../../support/nest/application.js';

const INSTANCES = 12;
const MINUTES = 5;

/** Simulates an instance whose clock is behind: its job fires `skewSeconds` after the full minute. */
function createJobsClass(skewSeconds: number, options: LockedOptions<'skip', [], undefined>, onRun: () => void) {
  class Jobs {
    @Cron(`${skewSeconds} * * * * *`)
    @Locked('cron:settle', options)
    settle(): Promise<void> {
      onRun();
      return Promise.resolve();
    }
  }
  return Jobs;
}

describe('a @Cron on twelve instances with skewed clocks', () => {
  let apps: INestApplicationContext[] = [];

  beforeEach(() => {
    jest.useFakeTimers({
      now: Date.UTC(2030, 0, 1, 11, 59, 59),
      doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'],
    });
  });
  afterEach(async () => {
    await Promise.all(apps.map((app) => app.close()));
    jest.useRealTimers();
  });

  const runFleet = async (options: LockedOptions<'skip', [], undefined>): Promise<number[]> => {
    const runsPerMinute = new Array<number>(MINUTES).fill(0);
    const start = Date.now();
    const onRun = () => {
      runsPerMinute[Math.floor((Date.now() - start) / 60_000)]! += 1;
    };
    const backend = memory();
    const fleet = Array.from({ length: INSTANCES }, (_, skewSeconds) => createJobsClass(skewSeconds, options, onRun));
    apps = await Promise.all(
      fleet.map((jobs) => boot({ imports: [ScheduleModule.forRoot()], providers: [jobs] }, { backend })),
    );
    await jest.advanceTimersByTimeAsync(MINUTES * 60_000);
    return runsPerMinute;
  };

  it('runs once per tick with minHold', async () => {
    expect(await runFleet({ wait: 0, onBusy: 'skip', minHold: '30s' })).toEqual([1, 1, 1, 1, 1]);
  });

  it('runs twelve times per tick without minHold, despite the lock', async () => {
    expect(await runFleet({ wait: 0, onBusy: 'skip' })).toEqual([12, 12, 12, 12, 12]);
  });
});
