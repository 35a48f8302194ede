import { jest } from '@jest/globals';
import { type INestApplicationContext, Logger, type Provider, type Type } from '@nestjs/common';
import { ScheduleModule, type ScheduleModuleOptions } from '@nestjs/schedule';
import {
  currentTick,
  type JobStatus,
  type LockBackend,
  Locked,
  Locker,
  type LockModuleOptions,
  memory,
  type OnceLockedOptions,
} from 'nestjs-locked';
import { boot } from '../../../support/nest/application.js';

export const SECOND = 1_000;
export const MINUTE = 60_000;
export const HOUR = 3_600_000;

/** Converts a day and a time in UTC, such as `05T03:00`, to an instant in May 2026. The 5th is a Tuesday. */
const may = (time: string): number => Date.parse(`2026-05-${time}Z`);
export const formatTime = (time: Date | undefined): string | undefined => time?.toISOString().slice(8, 19);

/** Applications that share a memory backend, and run the real timers of `@nestjs/schedule` on Jest's fake clock. */
class Fleet {
  backend!: LockBackend;
  /** The tick of each run. */
  runs: (string | undefined)[] = [];
  warnings: string[] = [];
  errors: unknown[] = [];
  readonly #apps = new Set<INestApplicationContext>();

  readonly recordRun = (): void => void this.runs.push(formatTime(currentTick()));

  /** Creates a provider with one job, whose key is `report`. */
  defineJob(
    timer: MethodDecorator,
    options: Partial<OnceLockedOptions> = {},
    work: () => unknown = () => undefined,
  ): Type<{ write(): Promise<void> }> {
    const { recordRun } = this;
    class Report {
      @timer
      @Locked('report', { once: 'tick', ...options })
      async write(): Promise<void> {
        recordRun();
        await work();
      }
    }
    return Report;
  }

  async start(
    providers: Provider[] = [],
    options: ScheduleModuleOptions = {},
    lockOptions: Pick<LockModuleOptions, 'namespace' | 'strict'> = {},
  ): Promise<INestApplicationContext> {
    const metadata = { imports: [ScheduleModule.forRoot(options)], providers };
    const app = await boot(metadata, { backend: this.backend, ...lockOptions });
    this.#apps.add(app);
    await this.advance(0);
    return app;
  }

  async stop(...apps: INestApplicationContext[]): Promise<void> {
    for (const app of apps.length > 0 ? apps : this.#apps) {
      this.#apps.delete(app);
      await app.close();
    }
  }

  async advance(ms: number): Promise<void> {
    await jest.advanceTimersByTimeAsync(ms);
  }

  async advanceTo(time: string): Promise<void> {
    await this.advance(may(time) - Date.now());
  }

  /** Reads the status from a process that does not know the job. */
  status(key = 'report'): Promise<JobStatus> {
    return new Locker(this.backend).jobStatus(key);
  }

  /** Stores a job record in which all ticks since 2020 were missed. */
  async storeOldRecord(key = 'report'): Promise<void> {
    await this.backend.marks!.replace(key, undefined, JSON.stringify({ settled: '2020-01-01T00:00:00.000Z' }));
  }
}

/** Resets the fleet for each test. The clock starts on 5 May at 02:00:00.500 UTC. */
export function useFleet(): Fleet {
  const fleet = new Fleet();
  beforeEach(() => {
    jest.useFakeTimers({ now: may('05T02:00:00.500'), doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
    Object.assign(fleet, { backend: memory({ singleProcess: true }), runs: [], warnings: [], errors: [] });
    jest
      .spyOn(Logger.prototype, 'warn')
      .mockImplementation((message: unknown) => void fleet.warnings.push(String(message)));
    jest.spyOn(Logger.prototype, 'error').mockImplementation((error: unknown) => void fleet.errors.push(error));
  });
  afterEach(async () => {
    await fleet.stop();
    jest.useRealTimers();
    jest.restoreAllMocks();
    expect(fleet.errors).toEqual([]);
  });
  return fleet;
}

/** Sleeps on the fake clock. */
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
