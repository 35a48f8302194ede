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
import { pollUntil } from '../../support/timing/poll-until.js';

@Module({})
class Root {}

const createRootModule = (backend: LockBackend, job: Type, options: ScheduleModuleOptions = {}): DynamicModule => ({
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

  it('runs each tick of an @Interval once across three instances', async () => {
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
    const apps = await Promise.all([1, 2, 3].map(() => start(createRootModule(backend, Report))));
    await pollUntil('ten runs', () => Promise.resolve(runs.length >= 10));
    await Promise.all(apps.map((app) => app.close()));
    const ticks = runs.map(Number);
    expect(new Set(ticks).size).toBe(ticks.length);
    expect(ticks.every((tick) => tick % 100 === 0)).toBe(true);
  });

  it('repeats a @Cron run in the next instance when a shutdown interrupts it', async () => {
    const outcomes: string[] = [];
    @Injectable()
    class Settle {
      @Cron('0 0 3 * * *', { name: 'settle', timeZone: 'UTC' })
      @Locked('settle', { once: 'tick', catchUp: '1d' })
      async run(): Promise<void> {
        runs.push(currentTick());
        const { signal } = currentLease();
        if (runs.length === 1) await once(signal, 'abort');
        outcomes.push(signal.aborted ? 'interrupted' : 'done');
      }
    }
    const first = await start(createRootModule(backend, Settle));
    // The job is new, so the first instance only creates its record and has no missed tick to catch up on.
    await pollUntil('the job record exists', async () => {
      const { nextDue } = await first.get(LockService).jobStatus('settle');
      return nextDue?.getUTCHours() === 3;
    });
    expect(runs).toEqual([]);
    await first.close();

    // Backdate the record by more than a day, so that one tick counts as missed.
    const locker = new Locker(backend);
    const { text } = await backend.marks!.read('settle');
    const yesterday = new Date(Date.now() - 25 * 3_600_000).toISOString();
    await backend.marks!.replace('settle', text, JSON.stringify({ settled: yesterday }));

    const second = await start(createRootModule(backend, Settle));
    await pollUntil('the job starts', () => Promise.resolve(runs.length === 1));
    await second.close();
    const third = await start(createRootModule(backend, Settle));
    await pollUntil('the job has finished', async () => (await locker.jobStatus('settle')).lastRun !== undefined);
    await third.get(SchedulerRegistry).getCronJob('settle').fireOnTick();
    await third.close();
    expect(outcomes).toEqual(['interrupted', 'done']);
    expect(runs[0]).toEqual(runs[1]);
    expect(runs[0]!.getUTCHours()).toBe(3);
  });

  it('does not call an override of a job that has no schedule or lock of its own', async () => {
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
    await (await start(createRootModule(backend, NoReport))).close();
    expect(runs).toEqual([]);
  });

  it('catches up through a scheduled override that calls the job with super', async () => {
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
        overrideCalls++;
      }
    }
    let overrideCalls = 0;
    await backend.marks!.replace('report', undefined, JSON.stringify({ settled: '2020-01-01T00:00:00.000Z' }));
    const app = await start(createRootModule(backend, NightlyReport));
    await pollUntil('the override has been called', () => Promise.resolve(overrideCalls > 0));
    await app.close();
    expect([runs.length, overrideCalls]).toEqual([1, 1]);
  });

  it('does not catch up in an instance whose cron jobs are disabled', async () => {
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
    const app = await start(createRootModule(backend, Settle, { cronJobs: false }));
    await app.close();
    expect(runs).toEqual([]);
  });

  it('rejects a job at startup that could only fail later', async () => {
    @Injectable()
    class Unscheduled {
      @Locked('report', { once: 'tick' })
      async write(): Promise<void> {
        return Promise.resolve();
      }
    }
    @Injectable({ scope: Scope.REQUEST })
    class RequestScoped {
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
    class DuplicateKeys {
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
    await expect(start(createRootModule(backend, DuplicateKeys))).rejects.toThrow(
      /The jobs DuplicateKeys.one and DuplicateKeys.two use the same key/,
    );
    await expect(start(createRootModule(backend, Unscheduled))).rejects.toThrow(/Unscheduled\.write.*no schedule/);
    await expect(start(createRootModule(backend, RequestScoped))).rejects.toThrow(/its class is request-scoped/);
    const withoutMarks = Object.create(backend, { marks: { value: undefined } }) as LockBackend;
    await expect(start(createRootModule(withoutMarks, Report))).rejects.toThrow(/does not support marks/);
  });

  it.each([
    ['sku:<id>', { once: 'tick' }, LockUsageError],
    ['report', { once: 'tick', wait: '1s' }, LockOptionsError],
    ['report', { once: 'day' }, LockOptionsError],
    ['report', { catchUp: '1s' }, LockOptionsError],
  ])('rejects @Locked(%j, %j) when the class is defined', (key, options, errorClass) => {
    const define = () => {
      class Invalid {
        @Locked(key, options as never)
        async run(id: string): Promise<void> {
          return Promise.resolve([id]).then(() => undefined);
        }
      }
      return Invalid;
    };
    expect(define).toThrow(errorClass);
  });
});
