/* Each callback of an application that the library awaits, and what happens if it never settles. */
import type { INestApplicationContext, Type } from '@nestjs/common';
import { Cron, Interval } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { afterCommit, detached, Leader, Locked, LockService } from 'nestjs-locked';
import { defer, lastValueFrom, type Observable } from 'rxjs';
import { isInstalledAtLeast } from '../../../support/installed-version.js';

export const KEY = 'item';
const EVERY_SECOND = '* * * * * *';
const YEARLY = '0 0 1 1 *';

/** What ends the lease of the hung callback. `none` is for a callback that has no lease. */
export type LeaseEnd = 'maxHold' | 'revoke' | 'none';

export interface Outcome {
  /** Whether a later call in the same process succeeds, or its callback does not even start. */
  readonly later: 'proceed' | 'wait';
  readonly shutdown: 'ends' | 'hangs';
}

export interface Setup {
  readonly options: { readonly maxHold?: number };
  /** Hangs in its first call. A second call shows that later calls proceed. */
  readonly work: () => Promise<void>;
}

export interface Program {
  readonly provider?: Type;
  /** Runs once, after the startup. */
  readonly start?: (locks: LockService) => unknown;
  /** Runs before the shutdown. */
  readonly stop?: () => unknown;
  /** Makes the first call, and later the second. A job or a leader needs no caller. */
  readonly call?: (app: INestApplicationContext, locks: LockService) => Promise<unknown>;
}

export interface HungCallback {
  readonly name: string;
  readonly expected: Partial<Record<LeaseEnd, Outcome>>;
  readonly database?: 'postgres' | 'sqlite';
  /** The key to revoke. Default: {@link KEY}. */
  readonly key?: string;
  /** Whether the job record starts with a missed tick. */
  readonly hasMissedTick?: boolean;
  readonly create: (setup: Setup) => Program;
}

const PROCEEDS: Outcome = { later: 'proceed', shutdown: 'ends' };
const WAITS: Outcome = { later: 'wait', shutdown: 'ends' };
const ALWAYS_PROCEEDS = { maxHold: PROCEEDS, revoke: PROCEEDS };

/** `@nestjs/schedule` 4 has no such option. From 12.0.4, its own shutdown hook waits for the job. */
const HAS_WAIT_FOR_COMPLETION = isInstalledAtLeast('@nestjs/schedule', '5.0.0');
const WAITS_FOR_JOB = isInstalledAtLeast('@nestjs/schedule', '12.0.4');

/** A provider whose method has these decorators, from the top down. The test calls it unless it is started otherwise. */
function method(decorators: MethodDecorator[], body: (...args: never[]) => unknown) {
  class Service {
    async run(...args: unknown[]): Promise<unknown> {
      return await body(...(args as never[]));
    }
  }
  const descriptor = Object.getOwnPropertyDescriptor(Service.prototype, 'run')!;
  Object.defineProperty(Service.prototype, 'run', Reflect.decorate(decorators, Service.prototype, 'run', descriptor));
  return Service;
}

function called(provider: ReturnType<typeof method>, getArguments: () => unknown[] = () => []): Program {
  return { provider, call: (app) => app.get(provider).run(...getArguments()) };
}

const locked = (options: object, key = KEY) => Locked(key, options) as MethodDecorator;

function job(timer: MethodDecorator, { options, work }: Setup, jobOptions: object = {}): Program {
  return { provider: method([timer, locked({ once: 'tick', ...options, ...jobOptions })], work) };
}

export const HUNG_CALLBACKS: readonly HungCallback[] = [
  {
    name: 'a method',
    expected: ALWAYS_PROCEEDS,
    create: ({ options, work }) => called(method([locked(options)], work)),
  },
  {
    name: 'an Observable',
    expected: ALWAYS_PROCEEDS,
    create({ options, work }) {
      class Service {
        @Locked(KEY, options)
        run(): Observable<void> {
          return defer(work);
        }
      }
      return { provider: Service, call: (app) => lastValueFrom(app.get(Service).run()) };
    },
  },
  {
    name: 'using()',
    expected: ALWAYS_PROCEEDS,
    create: ({ options, work }) => ({ call: (_app, locks) => locks.using(KEY, options, work) }),
  },
  {
    name: 'a transaction on PostgreSQL',
    expected: ALWAYS_PROCEEDS,
    database: 'postgres',
    create: ({ options, work }) => called(method([locked({ ...options, transaction: true })], work)),
  },
  {
    name: 'a `batch` run',
    expected: ALWAYS_PROCEEDS,
    database: 'postgres',
    create({ options, work }) {
      const body = (items: string[]) => work().then(() => items);
      return called(method([locked({ ...options, transaction: true, batch: 10 })], body), () => [['a']]);
    },
  },
  {
    name: 'once()',
    expected: { revoke: PROCEEDS },
    create: ({ work }) => ({ call: (_app, locks) => locks.once(KEY, work) }),
  },
  { name: 'a @Cron job', expected: ALWAYS_PROCEEDS, create: (setup) => job(Cron(EVERY_SECOND), setup) },
  { name: 'an @Interval job', expected: ALWAYS_PROCEEDS, create: (setup) => job(Interval(1_000), setup) },
  {
    name: 'a job with `transaction`',
    expected: ALWAYS_PROCEEDS,
    database: 'postgres',
    create: (setup) => job(Cron(EVERY_SECOND), setup, { transaction: true }),
  },
  {
    name: 'a catch-up',
    expected: ALWAYS_PROCEEDS,
    hasMissedTick: true,
    create: (setup) => job(Cron(EVERY_SECOND), setup, { catchUp: '1h' }),
  },
  {
    name: 'a reentrant call that a job has not awaited',
    expected: ALWAYS_PROCEEDS,
    create: ({ options, work }) => ({
      start(locks) {
        const startNestedCall = (): void => void locks.using(KEY, { reentrant: true }, work).catch(() => undefined);
        locks.scheduleJob(KEY, { every: '1s', ...options }, startNestedCall);
      },
    }),
  },
  {
    name: 'scheduleJob()',
    expected: ALWAYS_PROCEEDS,
    create: ({ options, work }) => ({ start: (locks) => locks.scheduleJob(KEY, { every: '1s', ...options }, work) }),
  },
  {
    name: 'lockCronJob()',
    expected: ALWAYS_PROCEEDS,
    create({ options, work }) {
      const cronJob = new CronJob(EVERY_SECOND, work);
      return {
        start(locks) {
          locks.lockCronJob(KEY, cronJob, options);
          cronJob.start();
        },
        stop: () => cronJob.stop(),
      };
    },
  },
  {
    name: 'runJob()',
    expected: ALWAYS_PROCEEDS,
    create: (setup) => ({ ...job(Cron(YEARLY), setup), call: (_app, locks) => locks.runJob(KEY) }),
  },
  {
    name: 'a job with `waitForCompletion`',
    expected: {
      maxHold: HAS_WAIT_FOR_COMPLETION ? { later: 'wait', shutdown: WAITS_FOR_JOB ? 'hangs' : 'ends' } : PROCEEDS,
      revoke: PROCEEDS,
    },
    create: (setup) => job(Cron(EVERY_SECOND, { waitForCompletion: true }), setup),
  },
  {
    // A process's own terms never overlap.
    name: 'a leader',
    expected: { revoke: WAITS },
    create: ({ work }) => ({ provider: method([Leader(KEY) as MethodDecorator], work) }),
  },
  {
    // All keys share one connection.
    name: "another key's transaction on SQLite",
    expected: { maxHold: WAITS, revoke: WAITS },
    database: 'sqlite',
    key: `${KEY}:1`,
    create({ options, work }) {
      let id = 0;
      return called(method([locked({ ...options, transaction: true }, `${KEY}:<0>`)], work), () => [++id]);
    },
  },
  {
    name: 'afterCommit()',
    expected: { none: PROCEEDS },
    database: 'postgres',
    create: ({ work }) => called(method([locked({ maxHold: '1m', transaction: true })], () => afterCommit(work))),
  },
  {
    name: 'onBusy',
    expected: { none: PROCEEDS },
    create: ({ work }) => ({
      start: (locks) => detached(() => locks.acquire(KEY)),
      call: (_app, locks) => locks.using(KEY, { wait: 0, maxHold: '1m', onBusy: work }, () => undefined),
    }),
  },
  {
    // Later callers join the load.
    name: 'a load of refresh()',
    expected: { revoke: WAITS },
    key: `${KEY}#refresh`,
    create({ work }) {
      const values = new Map<string, unknown>();
      const cache = {
        get: (key: string) => Promise.resolve(values.get(key)),
        set: (key: string, value: unknown) => Promise.resolve(values.set(key, value)),
      };
      return { call: (_app, locks) => locks.refresh(cache, KEY, { fresh: '1m', wait: '100ms' }, work) };
    },
  },
];
