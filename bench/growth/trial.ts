import { randomUUID } from 'node:crypto';
import { type INestApplicationContext, Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  type LockBackend,
  Locker,
  type LockerOptions,
  LockModule,
  type LockModuleOptions,
  LockService,
  memory,
} from 'nestjs-locked';

export interface Servers {
  readonly redisUrl: string;
  readonly postgresUrl: string;
}

/** One row of the table. */
export interface Use {
  /** The smaller value of `n`. */
  readonly size: number;
  /** Must call `trial.measure()` around the work that counts. */
  readonly run: (trial: Trial) => Promise<unknown>;
}

export type Uses = Readonly<Record<string, Use>>;

export function use(size: number, run: Use['run']): Use {
  return { size, run };
}

/** A slow row must show its cost, instead of failing. */
const PATIENT = { lease: '10m', wait: '10m' } as const;
const NEST_OPTIONS = { logger: ['error' as const], abortOnError: false };

/** One run of a use at one size. It closes what it has opened. */
export class Trial {
  /** The numbers from 0 to `n - 1`. */
  readonly ids: readonly number[];
  /** A key that no other trial uses, and `n` more. */
  readonly key = `trial:${randomUUID()}`;
  readonly keys: readonly string[];
  /** The backend of all Lockers and applications of this trial, unless they get another. */
  readonly backend = memory({ singleProcess: true });
  readonly #cleanups: (() => unknown)[] = [];
  #cpuMs = 0;

  private constructor(
    readonly n: number,
    readonly servers: Servers,
  ) {
    this.ids = Array.from({ length: n }, (_, id) => id);
    this.keys = this.ids.map((id) => `${this.key}:${String(id)}`);
  }

  /** @returns the measured CPU time, in ms */
  static async run({ run }: Use, n: number, servers: Servers): Promise<number> {
    const trial = new Trial(n, servers);
    try {
      await run(trial);
    } finally {
      for (const cleanup of trial.#cleanups.toReversed()) await cleanup();
    }

    if (trial.#cpuMs === 0) throw new Error('The use has measured nothing.');
    return trial.#cpuMs;
  }

  /** Counts the user and system time of this process during `work`. */
  async measure<Result>(work: () => Result): Promise<Awaited<Result>> {
    globalThis.gc?.({ type: 'minor' });
    const before = process.cpuUsage();
    const result = await work();
    const { user, system } = process.cpuUsage(before);
    this.addCpu((user + system) / 1000);
    return result;
  }

  addCpu(ms: number): void {
    this.#cpuMs += ms;
  }

  /** Measures `n` calls, one after another. */
  async inTurn(call: (key: string, id: number) => unknown): Promise<void> {
    await this.measure(async () => {
      for (const [id, key] of this.keys.entries()) await call(key, id);
    });
  }

  /** Measures `n` calls that start together. */
  async atOnce(call: (key: string, id: number) => unknown): Promise<void> {
    await this.measure(() => Promise.all(this.keys.map(call)));
  }

  defer(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  createLocker(options: LockerOptions = {}, backend: LockBackend = this.backend): Locker {
    const locker = new Locker(backend, { ...PATIENT, checkOrder: false, ...options });
    this.defer(() => locker.close({ drain: 0 }));
    return locker;
  }

  /** Returns a root module that also imports `LockModule`. */
  createModule({ imports = [], ...metadata }: ModuleMetadata, options: LockModuleOptions = {}): Type {
    const locks = LockModule.forRoot({ backend: this.backend, ...PATIENT, checkOrder: false, ...options });

    @Module({ ...metadata, imports: [locks, ...imports] })
    class AppModule {}

    return AppModule;
  }

  async startApplication(metadata: ModuleMetadata, options?: LockModuleOptions): Promise<INestApplicationContext> {
    const app = await NestFactory.createApplicationContext(this.createModule(metadata, options), NEST_OPTIONS);
    this.defer(() => app.close());
    return app;
  }

  async listen(metadata: ModuleMetadata): Promise<{ url: string; locks: LockService }> {
    const app = await NestFactory.create(this.createModule(metadata), NEST_OPTIONS);
    this.defer(() => app.close());
    await app.listen(0, '127.0.0.1');
    return { url: await app.getUrl(), locks: app.get(LockService) };
  }

  /** Starts an application with one provider, and returns that. */
  async provide<Service>(service: Type<Service>): Promise<Service> {
    return (await this.startApplication({ providers: [service] })).get(service);
  }
}
