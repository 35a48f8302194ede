import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { Locked, Locker, LockModule } from 'nestjs-locked';
import { SECOND, useFleet } from './fleet.js';

const fleet = useFleet();

describe('a cron job with `waitForCompletion` that waits for a lock', () => {
  let timeouts: number;
  beforeEach(() => void (timeouts = 0));

  class Report {
    @Cron('* * * * * *', { waitForCompletion: true })
    @Locked('report', { wait: '15s', onBusy: () => void (timeouts += 1) })
    async write(): Promise<void> {}
  }

  it.each(['first', 'last'])('delays the shutdown only by `shutdown.wait`, with LockModule %s', async (position) => {
    const holder = new Locker(fleet.backend);
    await holder.acquire('report');
    const imports = [LockModule.forRoot({ backend: fleet.backend }), ScheduleModule.forRoot()];
    if (position === 'last') imports.reverse();
    const app = await Test.createTestingModule({ imports, providers: [Report] }).compile();
    await app.init();
    await fleet.advance(SECOND);
    const closing = app.close();
    await fleet.advance(1.2 * SECOND);
    const timeoutsInTime = timeouts;
    await Promise.all([closing, holder.close({ drain: 0 }), fleet.advance(SECOND)]);
    expect(timeoutsInTime).toBe(1);
  });
});
