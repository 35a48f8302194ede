import type { LockMode } from '../../core/contract/backend.js';
import { findInheritedLease, findJoinableLease } from '../../core/lease/current-lease.js';
import { LockKeyError, LockOptionsError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import type { Locker } from '../../core/locker.js';
import { parseDuration, type Duration } from '../../core/contract/duration.js';
import type {
  CallOptions,
  JobOptions,
  OnUnavailable,
  Settings,
  Taken,
  UnavailableOption,
  UsingOptions,
} from '../../core/contract/options.js';
import { MAX_PERMITS, prepare } from '../../core/contract/prepare.js';
import { prepareJob } from '../../core/recipes/recipe-options.js';
import { DEFAULT_BACKEND } from './default-backend.js';

/** The data source that `transaction: true` refers to. */
const DEFAULT_DATA_SOURCE = 'default';

/**
 * What a decorated method does when the lock is busy. `'skip'` is only allowed if the method's result type includes
 * `undefined`. A function receives the error and the method's arguments, and its return value becomes the method's
 * result.
 */
export type OnBusy = 'throw' | 'skip' | ((busy: Taken, ...args: never[]) => unknown);

/** Options that `@Locked` and `@UseLock` share. `B` is the type of `onBusy`, and `P` that of a `permits` function. */
export interface DecoratorOptions<B = OnBusy, P = never>
  extends Omit<CallOptions, 'signal' | 'permits'>, Pick<UsingOptions, 'onLost' | 'awaitRelease'> {
  /**
   * Makes the lock a semaphore with this many concurrent holders across all processes, from 1 to 1000. A function
   * returns the limit for each call. If callers use different values for a key, the smallest applies.
   */
  readonly permits?: number | P | undefined;
  /**
   * What to do if the lock is still busy after `wait`: `'throw'` (default), `'skip'` the method, or return a function's
   * result.
   */
  readonly onBusy?: B | undefined;
  /** Name of the backend to use, if LockModule has several `backends`. */
  readonly backend?: string | undefined;
}

/** Only for `@Locked`. With `@UseLock`, transactions are left to the handler's interceptors. */
export interface TransactionOption {
  /**
   * Runs the method in a database transaction while the lock is held. The transaction starts with a fencing check, which
   * rejects a holder whose fencing token is stale. Pass `true` for the default client in the `transactions` option of
   * LockModule or for TypeORM's default data source, or the name of another one.
   *
   * Only queries on the transaction's client are part of the transaction. Get it with `currentTransaction(client)` from
   * 'nestjs-locked/fencing', or for TypeORM with `currentTransaction()` from 'nestjs-locked/typeorm'. An injected client
   * or repository uses a different connection, unless LockModule has `joinRepositories: true` for TypeORM, or the
   * client comes from `joinTransactions()`.
   *
   * The method joins its caller's transaction if that has fenced all its keys. If it then throws, the transaction rolls
   * back even if the error is caught. Publish events with `afterCommit()`.
   *
   * Requires the fence table. See `fencedTransaction`.
   */
  readonly transaction?: boolean | string | undefined;
}

/** Only for `@Locked`. `N` is the type of `batch`, which the compiler checks if it is a literal. */
export interface BatchOption<N = number> {
  /**
   * Lets the calls that wait in one process share a run of the method, with at most this many items. The last parameter
   * is the list of items, and the method returns one result per item. Calls share a run if their other arguments are equal.
   *
   * Running `[a, b]` must equal running `[a]` and then `[b]`, also if both are the same request. The method runs in no
   * caller's async context. If it throws, it runs again with fewer items, so put other effects in `afterCommit()`.
   *
   * The lock does not separate the items of a run. `Promise.all(amounts.map((amount) => this.debitOne(id, amount)))` is
   * therefore **wrong**: every item reads the same balance, and all writes but one are lost. Read once, decide for each
   * item in order, and write once.
   *
   * Requires one key, `transaction`, and `strict` in LockModule.
   */
  readonly batch?: N | undefined;
}

/** Options of `@Locked` for methods that have `@Cron` or `@Interval`. */
export interface TickOptions {
  /**
   * With `'tick'`, each scheduled run (tick) of the method happens in only one process. If that process crashes during
   * the run, another process runs the tick again.
   */
  readonly once?: 'tick' | undefined;
  /**
   * Requires `once`. At startup, runs the most recent tick if no process has run it and it is no older than this
   * duration. By default, a starting process only takes over a run that another process began and did not finish.
   */
  readonly catchUp?: Duration | undefined;
}

/** The values that differ between calls. */
interface CallDetails {
  /** Stops waiting when aborted. */
  readonly signal: AbortSignal | undefined;
  /** The arguments that a `permits` function receives, and that a fallback function receives after the error. */
  readonly args: readonly unknown[];
  readonly self?: unknown;
}

interface CallDescription {
  readonly locker: Locker;
  readonly settings: Settings;
  readonly limitsWait: boolean;
  readonly resolveKeys: () => string | readonly string[];
}

export type LeaseOrSet = Lease | LeaseSet;

type KeyResolver = (self: unknown, args: readonly unknown[]) => string | readonly string[];

/** The options of a method with `once: 'tick'`. */
export interface JobRule {
  readonly options: JobOptions;
  readonly catchUpMs: number;
  /** @throws LockKeyError if a key function does not return one valid key */
  getKey(instance: unknown): string;
}

/**
 * The options of a lock decorator. They are validated when the class is defined, and merged with the defaults once per
 * Locker.
 */
export class LockRule {
  readonly backendName: string;
  /** Name of the data source for the method's transaction, or `undefined` if the method has none. */
  readonly dataSource: string | undefined;
  /** The largest number of items in a run, if waiting calls share runs. */
  readonly batch: number | undefined;
  readonly mode: LockMode;
  /** Set for a method with `once: 'tick'`. */
  readonly job: JobRule | undefined;
  /** Whether `onUnavailable` is `'skip'` or a function. */
  readonly handlesOutages: boolean;
  readonly #options: UsingOptions & UnavailableOption;
  readonly #onUnavailable: ((this: unknown, ...args: unknown[]) => unknown) | undefined;
  readonly #onBusy: ((this: unknown, busy: Taken, ...args: unknown[]) => unknown) | undefined;
  readonly #getPermits: ((this: unknown, ...args: unknown[]) => unknown) | undefined;
  readonly #settings = new WeakMap<Locker, Settings>();

  /** @throws LockOptionsError if an option is unknown or invalid */
  constructor(
    readonly decorator: '@Locked' | '@UseLock',
    label: string,
    method: string,
    {
      backend = DEFAULT_BACKEND,
      onBusy,
      onUnavailable,
      transaction = false,
      batch,
      once,
      catchUp,
      permits,
      ...options
    }: DecoratorOptions<OnBusy, (...args: never[]) => number> &
      UnavailableOption<OnUnavailable> &
      TransactionOption &
      BatchOption &
      TickOptions,
    resolveKeys: KeyResolver = () => label,
  ) {
    this.backendName = backend;
    this.dataSource = parseTransactionOption(transaction);
    this.batch = batch === undefined ? undefined : parseBatchOption(batch, decorator, this.dataSource, once);
    this.#onBusy = typeof onBusy === 'function' ? (onBusy as (busy: Taken, ...args: unknown[]) => unknown) : undefined;
    this.#onUnavailable = typeof onUnavailable === 'function' ? (onUnavailable as () => unknown) : undefined;
    this.handlesOutages = (onUnavailable ?? 'throw') !== 'throw';
    this.#getPermits = typeof permits === 'function' ? (permits as (...args: unknown[]) => unknown) : undefined;
    this.#options = {
      ...options,
      // For a function, any valid limit selects the shared mode. Each call replaces the limit.
      permits: typeof permits === 'function' ? 1 : permits,
      label: options.label ?? label,
      method: options.method ?? method,
      onBusy: typeof onBusy === 'function' ? 'throw' : onBusy,
      onUnavailable: typeof onUnavailable === 'function' ? 'throw' : onUnavailable,
      // The method's result only arrives after a fenced COMMIT, which a later loss cannot undo.
      onLost: options.onLost ?? (this.dataSource === undefined ? undefined : 'return'),
    };
    this.mode = prepare(this.#options).mode;
    if (this.mode === 'shared' && this.dataSource !== undefined)
      throw new LockOptionsError(
        'transaction',
        "requires an exclusive lock, because the fencing check cannot order concurrent holders. Remove `mode: 'shared'` or `permits`.",
      );
    this.job = parseJobOptions(resolveKeys, once, catchUp, {
      ...options,
      ...(onBusy === undefined ? {} : { onBusy }),
      ...(onUnavailable === undefined ? {} : { onUnavailable }),
      ...(permits === undefined ? {} : { permits }),
      label: this.#options.label,
      method: this.#options.method,
    });
  }

  /** The name of an option that is `'skip'`, if there is one. */
  get skippingOption(): string | undefined {
    return (['onBusy', 'onUnavailable'] as const).find((name) => this.#options[name] === 'skip');
  }

  /** Whether losing the lease destroys a returned stream or ends a subscription. */
  get stopsWhenLost(): boolean {
    return this.#options.onLost !== 'return';
  }

  /** Runs `callback` under the lock. Resolves to `undefined` if the call was skipped. */
  run(
    locker: Locker,
    keys: string | readonly string[],
    call: CallDetails,
    callback: (held: LeaseOrSet) => unknown,
  ): Promise<unknown> {
    return locker.run(keys, this.getCallSettings(locker, call), callback);
  }

  /** Returns what a message handler needs to acquire the lock itself, instead of calling {@link run}. */
  describeCall(locker: Locker, call: CallDetails, resolveKeys: CallDescription['resolveKeys']): CallDescription {
    const limitsWait = this.#options.wait !== undefined || this.#options.onBusy !== undefined;
    try {
      return { locker, settings: this.getCallSettings(locker, call), limitsWait, resolveKeys };
    } catch (error) {
      // The `permits` function has failed. The message must be settled like one with an invalid key.
      const fail = (): never => {
        throw error;
      };
      return { locker, settings: this.getSettings(locker), limitsWait, resolveKeys: fail };
    }
  }

  /** Whether the current async context already holds all of these keys, or has inherited them. */
  isReentrant(locker: Locker, keys: unknown): boolean {
    const { namespace } = this.getSettings(locker);
    const storeKeys = [keys].flat().map((key) => toStoreKey(namespace, key));
    return storeKeys.every((key) => (findJoinableLease(locker, key) ?? findInheritedLease(locker, key)) !== undefined);
  }

  /** Returns the decorator's options merged over the Locker's defaults. */
  getSettings(locker: Locker): Settings {
    let settings = this.#settings.get(locker);
    if (!settings) this.#settings.set(locker, (settings = locker.prepare(this.#options)));
    return settings;
  }

  /** Like {@link getSettings}, with the signal and the functions of one call. */
  getCallSettings(locker: Locker, { signal, args, self }: CallDetails): Settings {
    let settings = this.getSettings(locker);
    const getPermits = this.#getPermits;
    if (getPermits) settings = { ...settings, permits: parsePermits(getPermits.call(self, ...args), settings.label) };
    const onBusy = this.#onBusy;
    if (onBusy) settings = { ...settings, onBusy: (busy) => onBusy.call(self, busy, ...args) };
    const onUnavailable = this.#onUnavailable;
    if (onUnavailable) settings = { ...settings, onUnavailable: (error) => onUnavailable.call(self, error, ...args) };
    return signal ? { ...settings, signal } : settings;
  }
}

function parsePermits(result: unknown, label: string): number {
  if (typeof result === 'number' && Number.isInteger(result) && result >= 1 && result <= MAX_PERMITS) return result;
  const got = typeof result === 'number' || result === undefined ? String(result) : `a value of type ${typeof result}`;
  throw new LockOptionsError(
    'permits',
    `of ${JSON.stringify(label)} must synchronously return a whole number from 1 to ${String(MAX_PERMITS)}, got ${got}.`,
  );
}

function parseJobOptions(
  resolveKeys: KeyResolver,
  once: unknown,
  catchUp: unknown,
  options: JobOptions,
): LockRule['job'] {
  if (once === undefined) {
    if (catchUp === undefined) return undefined;
    throw new LockOptionsError('catchUp', "requires `once: 'tick'`. Add that option, or remove `catchUp`.");
  }
  if (once !== 'tick') throw new LockOptionsError('once', "must be 'tick'.");
  prepareJob(options);
  const getKey = (instance: unknown): string => {
    const key = resolveKeys(instance, []);
    if (typeof key === 'string') return key;
    throw new LockKeyError(`The key function of the job ${String(options.label)} returned an array. Return one key.`);
  };
  return { getKey, options, catchUpMs: catchUp === undefined ? 0 : parseDuration('catchUp', catchUp) };
}

function parseBatchOption(batch: number, decorator: string, dataSource: string | undefined, once: unknown): number {
  const fail = (problem: string): never => {
    throw new LockOptionsError('batch', problem);
  };
  if (decorator !== '@Locked') fail('is only for @Locked.');
  if (!Number.isSafeInteger(batch) || batch < 1) fail('must be a whole number of items, at least 1.');
  if (once !== undefined) fail('cannot be combined with `once`, because a job has no items. Remove one of them.');
  if (dataSource === undefined) fail('requires `transaction`, because a run that fails must leave nothing behind.');
  return batch;
}

function parseTransactionOption(transaction: unknown): string | undefined {
  if (transaction === false) return undefined;
  if (transaction === true) return DEFAULT_DATA_SOURCE;
  if (typeof transaction === 'string' && transaction !== '') return transaction;
  throw new LockOptionsError('transaction', 'must be true, false, or the name of a data source.');
}
