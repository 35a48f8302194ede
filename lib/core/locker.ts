import { randomUUID } from 'node:crypto';
import { Acquirer, isKeyList } from './acquirer.js';
import { handleBusy, releaseAll, createLostError } from './call-outcome.js';
import { BackendClient } from './backend/backend-client.js';
import { createWaitStrategy } from './backend/wait-strategy.js';
import type { LockBackend } from './contract/backend.js';
import { type ConfiguredDuration, parseDuration } from './contract/duration.js';
import { LockBusyError, LockUsageError } from './contract/errors.js';
import { toStoreKey } from './contract/key.js';
import type { MarkStore } from './contract/marks.js';
import type {
  CallOptions,
  JobOptions,
  LeadOptions,
  OnceOptions,
  Settings,
  Taken,
  UsingOptions,
} from './contract/options.js';
import { prepare, prepareForReuse } from './contract/prepare.js';
import { LockOrderChecker } from './diagnostics/lock-order.js';
import { Telemetry } from './diagnostics/telemetry.js';
import type { LockerContext } from './lease/context.js';
import { runWithLeases } from './lease/current-lease.js';
import type { HeldLease } from './lease/held-lease.js';
import type { Lease } from './lease/lease.js';
import { LeaseSet } from './lease/lease-set.js';
import type { InternalLease } from './lease/internal-lease.js';
import { validateLockerOptions, type LockerOptions, parseQuota } from './locker-options.js';
import { KeyQueueRegistry } from './queue/key-queue-registry.js';
import type { LeaderWork } from './recipes/leader-election.js';
import type { Job } from './recipes/once/job.js';
import { type JobStatus, toJobStatus } from './recipes/once/job.status.js';
import { JobRecordRepository } from './recipes/once/job-record.repository.js';
import { Once } from './recipes/once/once.js';
import type { Schedule } from './recipes/once/schedule.js';
import { prepareJob, prepareLead, prepareOnce } from './recipes/recipe-options.js';
import { RecipeRegistry } from './recipes/recipe-registry.js';
import type { RefreshCache } from './recipes/refresh/refresh.cache.js';
import { assertRefreshArguments, prepareRefresh, type RefreshOptions } from './recipes/refresh/refresh.options.js';
import { Refresher } from './recipes/refresh/refresher.js';
import { hasStaleLease, StaleLeaseRetry } from './stale-lease-retry.js';
import { TimerQueue } from './util/timer-queue.js';
import { systemClock } from './util/clock.js';

type Work<L, T> = (lease: L) => T | Promise<T>;
type Skipping = UsingOptions & { readonly onBusy: 'skip' };
type Throwing = UsingOptions & { readonly onBusy?: 'throw' | undefined };
type Answering<B> = UsingOptions<B> & { readonly onBusy: (busy: Taken) => B | Promise<B> };

/**
 * Policy over one backend: takes, keeps and gives back locks. `LockService` is this, as NestJS injects it; without
 * NestJS use it directly and `close()` it at the end.
 */
export class Locker {
  readonly id = randomUUID();
  readonly name: string;
  readonly #context: LockerContext;
  readonly #defaults: Settings;
  readonly #lines: KeyQueueRegistry;
  readonly #acquirer: Acquirer;
  readonly #recipes: RecipeRegistry;
  readonly #refresher: Refresher;
  #closing: Promise<void> | undefined;

  /** @throws LockOptionsError naming the option that is unknown or out of bounds */
  constructor(
    readonly backend: LockBackend,
    options: LockerOptions = {},
  ) {
    validateLockerOptions(backend, options);
    const { name = 'default', quota, clock: machine = systemClock, checkOrder, ...defaults } = options;
    const clock = new TimerQueue(machine);
    this.name = name;
    this.#defaults = prepare(defaults);
    this.#context = {
      backend,
      client: new BackendClient(backend, clock),
      waitStrategy: createWaitStrategy(backend),
      clock,
      telemetry: new Telemetry(clock, { locker: this.id, name, backend: backend.name }),
      quota: parseQuota(quota),
      order:
        (checkOrder ?? process.env['NODE_ENV'] !== 'production')
          ? new LockOrderChecker(this.id, backend.name)
          : undefined,
      counts: { held: 0, waiting: 0 },
      maxWaitMs: Infinity,
    };
    this.#lines = new KeyQueueRegistry(this.#context);
    this.#acquirer = new Acquirer(this.#context, this, this.#lines);
    this.#recipes = new RecipeRegistry(this.#context, this, this.#lines);
    this.#refresher = new Refresher(this.#context, this, (key, settings) =>
      this.#acquirer.joinOrEnqueue(key, settings, true),
    );
  }

  /**
   * Checks options once, for many calls: what it returns is accepted wherever options are.
   *
   * @throws LockOptionsError
   */
  prepare(options?: UsingOptions): Settings {
    return prepareForReuse(options, this.#defaults);
  }

  /**
   * Does `work` while holding the key; gives the key back when it has settled, whatever happens. Inside of work that
   * holds the same key already it joins that lease (same token; `wait`, `signal`, `onBusy` and `onLost` apply, the rest
   * is the outer lease's).
   *
   * @returns what `work` returns
   * @throws what `work` throws, never wrapped; LockBusyError, LockTimeoutError, LockAbortedError, LockBackendError,
   *   LockQuotaError, LockShutdownError before it; LockLostError after it, when the lease was lost meanwhile
   */
  using<T>(key: string, work: Work<Lease, T>): Promise<T>;
  using<T>(key: string, options: Skipping, work: Work<Lease, T>): Promise<T | undefined>;
  using<T, B>(key: string, options: Answering<B>, work: Work<Lease, T>): Promise<T | B>;
  using<T>(key: string, options: Throwing | undefined, work: Work<Lease, T>): Promise<T>;
  using<T>(keys: readonly string[], work: Work<LeaseSet, T>): Promise<T>;
  using<T>(keys: readonly string[], options: Skipping, work: Work<LeaseSet, T>): Promise<T | undefined>;
  using<T, B>(keys: readonly string[], options: Answering<B>, work: Work<LeaseSet, T>): Promise<T | B>;
  using<T>(keys: readonly string[], options: Throwing | undefined, work: Work<LeaseSet, T>): Promise<T>;
  async using(keys: string | readonly string[], second: unknown, third?: Work<never, unknown>): Promise<unknown> {
    const [options, work] = typeof second === 'function' ? [undefined, second] : [second, third];
    if (typeof work !== 'function' || (work === second && third !== undefined)) {
      throw new LockUsageError('using() takes a key, options if there are any, and last the work, a function.');
    }
    return await this.run(keys, prepare(options, this.#defaults), work as Work<Lease | LeaseSet, unknown>);
  }

  /** `using` for integrations: options {@link prepare}d, and one kind of work for one key or several. */
  async run(
    keys: string | readonly string[],
    settings: Settings,
    work: Work<Lease | LeaseSet, unknown>,
  ): Promise<unknown> {
    let leases: InternalLease[];
    try {
      const { clock } = this.#context;
      const acquirer = this.#acquirer;
      const retakes = new StaleLeaseRetry(settings, clock.mono(), clock);
      for (let next = settings; ; next = await retakes.prepareNextAttempt(leases)) {
        leases = isKeyList(keys)
          ? await acquirer.acquireAll(keys, next, true)
          : [await acquirer.acquire(keys, next, true)];
        if (!hasStaleLease(leases)) break;
      }
    } catch (error) {
      return await handleBusy(error, settings);
    }
    let result: unknown;
    try {
      result = await runWithLeases(this, leases, () => work(viewOf(keys, leases)));
    } catch (error) {
      // The work's own error always wins.
      await releaseAll(leases, settings);
      throw error;
    }
    const lost = await releaseAll(leases, settings);
    if (lost && settings.onLost === 'throw') throw createLostError(lost, result);
    return result;
  }

  /**
   * Takes the key and leaves it to the caller to give it back: `await using lease = await locks.acquire('order:42')`.
   *
   * @throws LockBusyError (`wait: 0`), LockTimeoutError, LockAbortedError, LockBackendError, LockQuotaError,
   *   LockShutdownError; LockUsageError inside of work that holds the same key, because it would wait for itself
   */
  acquire(key: string, options?: CallOptions): Promise<Lease>;
  acquire(keys: readonly string[], options?: CallOptions): Promise<LeaseSet>;
  async acquire(keys: string | readonly string[], options?: CallOptions): Promise<Lease | LeaseSet> {
    return await this.#takeByHand(keys, prepare(options, this.#defaults));
  }

  /**
   * Tries once and does not wait.
   *
   * @returns the lease, or `undefined` when the key is taken
   * @throws LockBackendError, LockQuotaError, LockShutdownError
   */
  tryAcquire(key: string, options?: Omit<CallOptions, 'wait'>): Promise<Lease | undefined>;
  tryAcquire(keys: readonly string[], options?: Omit<CallOptions, 'wait'>): Promise<LeaseSet | undefined>;
  async tryAcquire(
    keys: string | readonly string[],
    options?: Omit<CallOptions, 'wait'>,
  ): Promise<Lease | LeaseSet | undefined> {
    try {
      return await this.#takeByHand(keys, { ...prepare(options, this.#defaults), waitMs: 0 });
    } catch (error) {
      if (error instanceof LockBusyError) return undefined;
      throw error;
    }
  }

  /**
   * Has one process at a time lead: the function runs while this process holds the key, and ends when `lease.signal` aborts. Where
   * it ends sooner, the process gives the role back, and stands for it again after 1 s, later after up to 30 s.
   *
   * @returns when the application shuts down, and the function has ended: do not await it while the application starts
   * @throws LockOptionsError, LockKeyError; LockShutdownError when the application is shutting down already
   */
  lead(key: string, work: LeaderWork): Promise<void>;
  lead(key: string, options: LeadOptions | undefined, work: LeaderWork): Promise<void>;
  async lead(key: string, second: unknown, third?: LeaderWork): Promise<void> {
    const [options, work] = typeof second === 'function' ? [undefined, second as LeaderWork] : [second, third];
    if (typeof work !== 'function')
      throw new LockUsageError('lead() takes a key, options if there are any, and a function.');
    const settings = prepareLead(options, this.#defaults);
    const storeKey = toStoreKey(settings.namespace, key);
    this.#acquirer.assertOpen(storeKey);
    await this.#recipes.lead(key, storeKey, settings, work);
  }

  /** Whether this process leads at this very moment. */
  leads(key: string, { namespace }: Pick<LeadOptions, 'namespace'> = {}): boolean {
    return this.#recipes.isLeader(toStoreKey(prepare({ namespace }, this.#defaults).namespace, key));
  }

  /** The marks of the store, each call with a bound; `undefined` where it keeps none. */
  get marks(): MarkStore | undefined {
    const { client: store } = this.#context;
    if (!this.backend.marks) return undefined;
    return {
      read: (key) => store.readMark(key),
      replace: (key, ...change) => store.replaceMark(key, ...change),
    };
  }

  /**
   * Does `work` if no process has done it yet: a migration, for example, or the first filling of a table. While one process does it,
   * other callers wait. If `work` throws or its process dies, it counts as not done, and the next caller does it.
   *
   * @returns what `work` returns; `undefined` when another call has done it
   * @throws what `work` throws; LockLostError when the lock was lost and another process has begun the work, too; LockAbortedError,
   *   LockBackendError, LockShutdownError; LockOptionsError when the store cannot remember what was done, as a Redis quorum
   */
  once<T>(key: string, work: Work<Lease, T>): Promise<T | undefined>;
  once<T>(key: string, options: OnceOptions | undefined, work: Work<Lease, T>): Promise<T | undefined>;
  async once<T>(key: string, second: unknown, third?: Work<Lease, T>): Promise<T | undefined> {
    const [options, work] = typeof second === 'function' ? [undefined, second as Work<Lease, T>] : [second, third];
    if (typeof work !== 'function')
      throw new LockUsageError('once() takes a key, options if there are any, and a function.');
    const { settings, keepMs } = prepareOnce(options as OnceOptions | undefined, this.#defaults);
    const storeKey = toStoreKey(settings.namespace, key);
    const take = (): Promise<HeldLease> => this.#acquirer.acquireExclusive(key, storeKey, settings);
    return await new Once(this.#context, this, storeKey, settings.label, keepMs, take).run(work);
  }

  /**
   * The value of `key` in a cache that all processes share. If it is missing or no longer fresh, one of all processes loads it and puts
   * it there. A stale value is returned at once, while that process loads a newer one.
   *
   * @returns the value; also when the cache or the lock store is away: then each process loads it for itself
   * @throws what `load` throws when there is no value; LockAbortedError, LockShutdownError, LockOptionsError, LockKeyError
   */
  async refresh<T>(cache: RefreshCache, key: string, options: RefreshOptions, load: () => T | Promise<T>): Promise<T> {
    assertRefreshArguments(cache, load);
    return (await this.#refresher.get(cache, key, prepareRefresh(options, this.#defaults), load)) as T;
  }

  /**
   * A job that runs in one process for each tick of its schedule. A tick runs again if that process dies or loses the lock.
   * `@Locked` with `once: 'tick'` uses it. Without NestJS,
   * call {@link Job.ring} from your own timer. Every call with the same key returns the same job.
   */
  job(key: string, schedule: Schedule, options?: JobOptions): Job {
    const settings = prepareJob(options, this.#defaults);
    return this.#recipes.getOrCreateJob(key, toStoreKey(settings.namespace, key), settings, schedule);
  }

  /**
   * When a job ran last, and when it is due next, in whichever process. It also knows the work of {@link once}.
   *
   * @throws LockBackendError; LockOptionsError when the store cannot remember what was done, as a Redis quorum
   */
  async jobStatus(key: string, { namespace }: Pick<JobOptions, 'namespace'> = {}): Promise<JobStatus> {
    const storeKey = toStoreKey(prepare({ namespace }, this.#defaults).namespace, key);
    return toJobStatus(await new JobRecordRepository(this.#context, storeKey).read());
  }

  /** How many leases are held and how many callers wait in this process. */
  counts(): { readonly held: number; readonly waiting: number } {
    return { ...this.#context.counts };
  }

  /** Whether {@link close} was called. */
  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** @throws LockBackendError when the store does not answer */
  async ping(): Promise<void> {
    await this.#context.client.ping();
  }

  /**
   * Has all leaders and jobs of this process end, and stands for no role and no tick any more. Their keys stay held until they have
   * ended.
   */
  stepDown(): void {
    this.#recipes.stepDown();
  }

  /** First step of a shutdown, while the server still serves: locks are granted, but nobody waits longer than `wait`. */
  quiesce(wait: ConfiguredDuration): void {
    this.#lines.capWaits(parseDuration('wait', wait));
  }

  /**
   * Refuses new callers, sends the waiting ones away, lets holders work on for `drain` (default 10 s), takes the key
   * from those who are left, gives all back, and closes what the backend opened.
   */
  async close({ drain = 10_000 }: { drain?: ConfiguredDuration | undefined } = {}): Promise<void> {
    await (this.#closing ??= this.#close(parseDuration('drain', drain)));
  }

  async #close(drainMs: number): Promise<void> {
    this.stepDown();
    await this.#lines.drain(drainMs);
    await this.#context.client.close();
    this.#context.clock.close();
  }

  async #takeByHand(keys: string | readonly string[], settings: Settings): Promise<Lease | LeaseSet> {
    const { clock } = this.#context;
    const acquirer = this.#acquirer;
    const retakes = new StaleLeaseRetry(settings, clock.mono(), clock);
    for (let next = settings; ;) {
      const leases = isKeyList(keys)
        ? await acquirer.acquireAll(keys, next, false)
        : [await acquirer.acquire(keys, next, false)];
      if (!hasStaleLease(leases)) return viewOf(keys, leases);
      next = await retakes.prepareNextAttempt(leases);
    }
  }
}

/** One key, one lease; a list of keys, a set, also when it is a list of one. */
function viewOf(keys: string | readonly string[], leases: readonly InternalLease[]): Lease | LeaseSet {
  const [first] = leases;
  return !isKeyList(keys) && first ? first : new LeaseSet(leases);
}
