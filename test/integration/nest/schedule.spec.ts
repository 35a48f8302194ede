import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Cron, Interval, ScheduleModule, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import { currentLease, detached, Locked, LockService } from 'nestjs-locked';
import { boot, until } from '../../support/nest/application.js';
import { fireTick } from '../../support/nest/schedule.js';

let runs: string[] = [];
const recordRun = (): Promise<void> => {
  runs.push(currentLease().key);
  return Promise.resolve();
};
const INTERVAL_MS = 5;

@Injectable()
class Jobs {
  @Cron('0 0 1 1 *', { name: 'above', waitForCompletion: true })
  @Locked('cron:above', { wait: 0, onBusy: 'skip' })
  cronAbove(): Promise<void> {
    return recordRun();
  }

  @Locked('cron:below', { wait: 0, onBusy: 'skip' })
  @Cron('0 0 1 1 *', { name: 'below', waitForCompletion: true })
  cronBelow(): Promise<void> {
    return recordRun();
  }

  @Interval(INTERVAL_MS)
  @Locked('interval:above', { wait: 0, onBusy: 'skip' })
  intervalAbove(): Promise<void> {
    return recordRun();
  }

  @Locked('interval:below', { wait: 0, onBusy: 'skip' })
  @Interval(INTERVAL_MS)
  intervalBelow(): Promise<void> {
    return recordRun();
  }

  @Locked('timeout', { wait: 0, onBusy: 'skip' })
  @Timeout(0)
  timeout(): Promise<void> {
    return recordRun();
  }

  @OnEvent('paid.above')
  @Locked('event:<order.id>', { wait: 0, onBusy: 'skip' })
  async eventAbove(order: { id: string }): Promise<string | undefined> {
    await recordRun();
    return order.id;
  }

  @Locked('event:<order.id>', { wait: 0, onBusy: 'skip' })
  @OnEvent('paid.below')
  async eventBelow(order: { id: string }): Promise<string | undefined> {
    await recordRun();
    return order.id;
  }
}

describe('@Locked on scheduled methods and event listeners', () => {
  let app: INestApplicationContext;
  let locks: LockService;

  beforeEach(async () => {
    runs = [];
    const imports = [ScheduleModule.forRoot(), EventEmitterModule.forRoot()];
    app = await boot({ imports, providers: [Jobs] });
    locks = app.get(LockService);
  });
  afterEach(() => app.close());

  it.each(['above', 'below'])('skips a @Cron run while the lock is busy, with @Cron %s @Locked', async (name) => {
    const tick = () => fireTick(app.get(SchedulerRegistry).getCronJob(name));
    const job = `cron:${name}`;
    await locks.using(job, () => detached(tick));
    expect(runs).not.toContain(job);
    await tick();
    expect(runs).toContain(job);
  });

  it.each(['above', 'below'])(
    'skips @Interval runs while the lock is busy, with @Interval %s @Locked',
    async (name) => {
      const job = `interval:${name}`;
      const otherJob = `interval:${name === 'above' ? 'below' : 'above'}`;
      await locks.using(job, async () => {
        runs = [];
        await until(() => runs.filter((key) => key === otherJob).length > 3);
        expect(runs).not.toContain(job);
      });
      await until(() => runs.includes(job));
    },
  );

  it('runs a @Timeout method with the lock held', async () => {
    await until(() => runs.includes('timeout'));
  });

  it.each(['above', 'below'])('skips an event while the lock is busy, with @OnEvent %s @Locked', async (name) => {
    const emit = () => app.get(EventEmitter2).emitAsync(`paid.${name}`, { id: '7' });
    expect(await locks.using('event:7', () => detached(emit))).toEqual([undefined]);
    expect(runs).not.toContain('event:7');
    expect(await emit()).toEqual(['7']);
    expect(runs).toContain('event:7');
  });
});
