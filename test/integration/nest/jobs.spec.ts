import { once } from 'node:events';
import { type DynamicModule, Injectable, Module, Scope, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, Interval, ScheduleModule, type ScheduleModuleOptions, SchedulerRegistry } from '@nestjs/schedule';
import {
  currentLease,
  currentTick,
  type LockBackend,
  Locked,
  Locker,
  LockModule,
  LockOptionsError,
  LockService,
  LockUsageError,
  memory,
} from 'nestjs-locked';
import { askUntil } from '../../support/timing/ask-until.js';

@Module({})
class Root {}

const application = (backend: LockBackend, job: Type, options: ScheduleModuleOptions = {}): DynamicModule => ({
  module: Root,
  imports: [ScheduleModule.forRoot(options), LockModule.forRoot({ backend })],
  providers: [job],
});

const start = (module: DynamicModule) =>
  NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });

describe("@Locked with `once: 'tick'`", () => {
  let backend: LockBackend;
  let runs: Date[];

  beforeEach(() => {
    backend = memory({ singleProcess: true });
    runs = [];
  });

  it('three instances, and each tick of @Interval is done once', async () => {
    @Injectable()
    class Report {
      @Interval(100)
      @Locked('report', { once: 'tick', lease: 150 })
      async write(): Promise<void> {
        currentLease('report').assertHeld();
        runs.push(currentTick());
        return Promise.resolve();
      }
    }
    const apps = await Promise.all([1, 2, 3].map(() => start(application(backend, Report))));
    await askUntil('ten runs', () => Promise.resolve(runs.length >= 10));
    await Promise.all(apps.map((app) => app.close()));
    const ticks = runs.map(Number);
    expect(new Set(ticks).size).toBe(ticks.length);
    expect(ticks.every((tick) => tick % 100 === 0)).toBe(true);
  });

  it('a run that the shutdown cuts short is done by the next instance, whose schedule is @Cron', async () => {
    const ends: string[] = [];
    @Injectable()
    class Settle {
      @Cron('0 0 3 * * *', { name: 'settle', timeZone: 'UTC' })
      @Locked('settle', { once: 'tick', catchUp: '1d' })
      async run(): Promise<void> {
        runs.push(currentTick());
        const { signal } = currentLease();
        if (runs.length === 1) await once(signal, 'abort');
        ends.push(signal.aborted ? 'cut short' : 'done');
      }
    }
    const first = await start(application(backend, Settle));
    // A timer that rings; nobody knows of the job from before.
    await askUntil('it is known since when there is the job', async () => {
      const { nextDue } = await first.get(LockService).jobStatus('settle');
      return nextDue?.getUTCHours() === 3;
    });
    expect(runs).toEqual([]);
    await first.close();

    // As if that had been a day ago.
    const locker = new Locker(backend);
    const { text } = await backend.marks!.read('settle');
    const yesterday = new Date(Date.now() - 25 * 3_600_000).toISOString();
    await backend.marks!.replace('settle', text, JSON.stringify({ settled: yesterday }));

    const second = await start(application(backend, Settle));
    await askUntil('it runs', () => Promise.resolve(runs.length === 1));
    await second.close();
    const third = await start(application(backend, Settle));
    await askUntil('it ran', async () => (await locker.jobStatus('settle')).lastRun !== undefined);
    await third.get(SchedulerRegistry).getCronJob('settle').fireOnTick();
    await third.close();
    expect(ends).toEqual(['cut short', 'done']);
    expect(runs[0]).toEqual(runs[1]);
    expect(runs[0]!.getUTCHours()).toBe(3);
  });

  it('a method that replaces a job is not called in its place', async () => {
    @Injectable()
    class Report {
      @Cron('0 0 3 * * *')
      @Locked('report', { once: 'tick', catchUp: '2d' })
      async write(): Promise<void> {
        return Promise.resolve();
      }
    }
    @Injectable()
    class NoReport extends Report {
      override async write(): Promise<void> {
        runs.push(new Date());
        return Promise.resolve();
      }
    }
    await (await start(application(backend, NoReport))).close();
    expect(runs).toEqual([]);
  });

  it('a method that calls the job it replaces catches up in its place', async () => {
    @Injectable()
    class Report {
      @Locked('report', { once: 'tick', catchUp: '2d' })
      async write(): Promise<void> {
        runs.push(new Date());
        return Promise.resolve();
      }
    }
    @Injectable()
    class NightlyReport extends Report {
      @Cron('0 0 3 * * *')
      override async write(): Promise<void> {
        await super.write();
        around++;
      }
    }
    let around = 0;
    await backend.marks!.replace('report', undefined, JSON.stringify({ settled: '2020-01-01T00:00:00.000Z' }));
    for (let starts = 0; starts < 2; starts++) {
      const app = await start(application(backend, NightlyReport));
      await askUntil('it has caught up', () => Promise.resolve(around > starts));
      await app.close();
    }
    expect([runs.length, around]).toEqual([1, 2]);
  });

  it('only an instance that has the timers catches up', async () => {
    @Injectable()
    class Settle {
      @Cron('* * * * * *')
      @Locked('settle', { once: 'tick', catchUp: '1h' })
      async run(): Promise<void> {
        runs.push(currentTick());
        return Promise.resolve();
      }
    }
    await backend.marks!.replace('settle', undefined, JSON.stringify({ settled: new Date(0) }));
    const app = await start(application(backend, Settle, { cronJobs: false }));
    await app.close();
    expect(runs).toEqual([]);
  });

  it('is refused at boot where it could only fail later', async () => {
    @Injectable()
    class Unscheduled {
      @Locked('report', { once: 'tick' })
      async write(): Promise<void> {
        return Promise.resolve();
      }
    }
    @Injectable({ scope: Scope.REQUEST })
    class OfRequest {
      @Interval(1_000)
      @Locked('report', { once: 'tick' })
      async write(): Promise<void> {
        return Promise.resolve();
      }
    }
    @Injectable()
    class Report {
      @Interval(1_000)
      @Locked('report', { once: 'tick' })
      async write(): Promise<void> {
        return Promise.resolve();
      }
    }
    @Injectable()
    class Twins {
      @Interval(1_000)
      @Locked('report', { once: 'tick' })
      async one(): Promise<void> {
        return Promise.resolve();
      }

      @Interval(1_000)
      @Locked('report', { once: 'tick', label: 'other' })
      async two(): Promise<void> {
        return Promise.resolve();
      }
    }
    await expect(start(application(backend, Twins))).rejects.toThrow(
      /Twins.one and Twins.two are jobs with the same key/,
    );
    await expect(start(application(backend, Unscheduled))).rejects.toThrow(/Unscheduled\.write.*no schedule/);
    await expect(start(application(backend, OfRequest))).rejects.toThrow(/made anew for each request/);
    const without = Object.create(backend, { marks: { value: undefined } }) as LockBackend;
    await expect(start(application(without, Report))).rejects.toThrow(/keeps no marks/);
  });

  it.each([
    ['sku:<id>', { once: 'tick' }, LockUsageError],
    ['report', { once: 'tick', wait: '1s' }, LockOptionsError],
    ['report', { once: 'day' }, LockOptionsError],
    ['report', { catchUp: '1s' }, LockOptionsError],
  ])('@Locked(%j, %j) is refused when the class is defined', (key, options, kind) => {
    const define = () => {
      class Refused {
        @Locked(key, options as never)
        async run(id: string): Promise<void> {
          return Promise.resolve([id]).then(() => undefined);
        }
      }
      return Refused;
    };
    expect(define).toThrow(kind);
  });
});
