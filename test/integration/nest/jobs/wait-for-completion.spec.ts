import { Global, Injectable, Module } from '@nestjs/common';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { CronJob } from 'cron';
import { Locked, Locker, LockModule, LockService } from 'nestjs-locked';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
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
    // `@nestjs/schedule` 4 has no such option, and its timers still fire while running calls finish.
    expect(fleet.errors.splice(0)).toMatchObject(IS_NESTJS_10 ? [{ code: 'LOCK_SHUTDOWN' }] : []);
  });

  @Injectable()
  class LastReport {
    constructor(
      private readonly registry: SchedulerRegistry,
      private readonly locks: LockService,
    ) {}

    onModuleDestroy(): void {
      const onBusy = (): void => void (timeouts += 1);
      const onTick = () => this.locks.using('report', { wait: '15s', onBusy }, () => undefined);
      const job = CronJob.from({ cronTime: '0 0 1 1 *', onTick, waitForCompletion: true, start: true });
      this.registry.addCronJob('last', job);
      void job.fireOnTick();
    }
  }

  it('delays the shutdown only by `shutdown.wait` if it is added during that shutdown', async () => {
    const holder = new Locker(fleet.backend);
    await holder.acquire('report');
    const imports = [LockModule.forRoot({ backend: fleet.backend }), ScheduleModule.forRoot()];
    const app = await Test.createTestingModule({ imports, providers: [LastReport] }).compile();
    await app.init();

    const closing = app.close();
    await fleet.advance(1.2 * SECOND);
    const timeoutsInTime = timeouts;
    await Promise.all([closing, holder.close({ drain: 0 }), fleet.advance(SECOND)]);

    expect(timeoutsInTime).toBe(1);
  });
});

describe("an application's `beforeApplicationShutdown()` hook", () => {
  let outcomes: string[];
  beforeEach(() => void (outcomes = []));

  class Flush {
    @Locked('flush', { wait: '5s', onBusy: () => void outcomes.push('busy') })
    async beforeApplicationShutdown(): Promise<void> {
      outcomes.push('flushed');
    }

    @Cron('0 0 1 1 *', { waitForCompletion: true })
    idle(): void {}
  }

  @Module({ providers: [Flush] })
  class FeatureModule {}

  @Global()
  @Module({ providers: [Flush] })
  class GlobalModule {}

  it.each([FeatureModule, GlobalModule])('in %p can wait for longer than `shutdown.wait`', async (module) => {
    const holder = new Locker(fleet.backend);
    const lease = await holder.acquire('flush');
    const imports = [LockModule.forRoot({ backend: fleet.backend }), module, ScheduleModule.forRoot()];
    const app = await Test.createTestingModule({ imports }).compile();
    await app.init();
    const closing = app.close();
    await fleet.advance(3 * SECOND);
    await Promise.all([closing, lease.release(), holder.close(), fleet.advance(SECOND)]);
    expect(outcomes).toEqual(['flushed']);
  });
});
