import type { LockMode } from '../../core/contract/backend.js';
import { findJoinableLease } from '../../core/lease/current-lease.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import type { Locker } from '../../core/locker.js';
import { parseDuration, type Duration } from '../../core/contract/duration.js';
import type { CallOptions, JobOptions, Settings, Taken, UsingOptions } from '../../core/contract/options.js';
import { prepare } from '../../core/contract/prepare.js';
import { prepareJob } from '../../core/recipes/recipe-options.js';
import { DEFAULT_BACKEND } from '../module/default-backend.js';

/** Name of the data source that `transaction: true` means. */
const DEFAULT_DATA_SOURCE = 'default';

/** `skip`: only where the result admits `undefined`. A function gets what the method got, and its value is the result. */
export type OnBusy = 'throw' | 'skip' | ((busy: Taken, ...args: never[]) => unknown);

/** Options of a decorator: those of a call, and the store. */
export interface DecoratorOptions<B = OnBusy>
  extends Omit<CallOptions, 'signal'>, Pick<UsingOptions, 'onLost' | 'awaitRelease'> {
  /** When the key stays taken: throw (default), skip the method, or a function's value. */
  readonly onBusy?: B | undefined;
  /** Name of the store, where the module has several. */
  readonly backend?: string | undefined;
}

/** Of methods, not of handlers: a handler's own transaction would be committed by an interceptor, if at all. */
export interface TransactionOption {
  /**
   * Runs the method in a database transaction, inside of the lock, whose first statement refuses a holder whose lease is
   * no longer the current one. Only what goes through its EntityManager, `currentTransaction()` of 'nestjs-locked/typeorm', is
   * in it: an injected repository has a connection of its own. `true`: the default data source of TypeORM; or the name of
   * another. Needs the fence table: see `fencedTransaction`.
   */
  readonly transaction?: boolean | string | undefined;
}

/** Only for methods with `@Cron` or `@Interval`. */
export interface TickOptions {
  /**
   * `'tick'`: the method runs once each time its `@Cron` or `@Interval` is due, in one of all processes. If that process dies, another
   * one runs it again.
   */
  readonly once?: 'tick' | undefined;
  /**
   * With `once`: a process that starts runs the newest tick if nobody has done it, and if it is not older than this. Default: it only
   * takes over a run that another process had begun.
   */
  readonly catchUp?: Duration | undefined;
}

/** What differs from call to call. */
interface CallDetails {
  /** Stops waiting when aborted. */
  readonly signal: AbortSignal | undefined;
  /** What `onBusy` gets after the error. */
  readonly args: readonly unknown[];
  readonly self?: unknown;
}

export type LeaseOrSet = Lease | LeaseSet;

/** What a decorator was told: checked when the class is defined, read once per store. */
export class LockRule {
  /** Name of the store. */
  readonly backendName: string;
  /** Name of the data source in whose transaction the method runs. */
  readonly dataSource: string | undefined;
  readonly mode: LockMode;
  /** Of a method that is done once for each tick. */
  readonly job: { readonly key: string; readonly options: JobOptions; readonly catchUpMs: number } | undefined;
  readonly #options: UsingOptions;
  readonly #onBusy: ((this: unknown, busy: Taken, ...args: unknown[]) => unknown) | undefined;
  readonly #settings = new WeakMap<Locker, Settings>();

  /** @throws LockOptionsError naming the option that is unknown or out of bounds */
  constructor(
    readonly decorator: '@Locked' | '@UseLock',
    label: string,
    {
      backend = DEFAULT_BACKEND,
      onBusy,
      transaction = false,
      once,
      catchUp,
      ...options
    }: DecoratorOptions & TransactionOption & TickOptions,
  ) {
    this.backendName = backend;
    this.dataSource = readTransaction(transaction);
    this.#onBusy = typeof onBusy === 'function' ? (onBusy as (busy: Taken, ...args: unknown[]) => unknown) : undefined;
    this.#options = {
      ...options,
      label: options.label ?? label,
      onBusy: typeof onBusy === 'function' ? 'throw' : onBusy,
    };
    this.mode = prepare(this.#options).mode;
    if (this.mode === 'shared' && this.dataSource !== undefined)
      throw new LockOptionsError('transaction', 'needs the exclusive lock: several holders at once have no order.');
    this.job = readJob(label, once, catchUp, {
      ...options,
      ...(onBusy === undefined ? {} : { onBusy }),
      label: this.#options.label,
    });
  }

  get skipsWhenBusy(): boolean {
    return this.#options.onBusy === 'skip';
  }

  /** Whether work whose lease is lost is stopped, where it can be: a stream, a subscription. */
  get stopsWhenLost(): boolean {
    return this.#options.onLost !== 'return';
  }

  /** Does `work` under the lock. `undefined` also when it was skipped. */
  run(
    locker: Locker,
    keys: string | readonly string[],
    call: CallDetails,
    work: (held: LeaseOrSet) => unknown,
  ): Promise<unknown> {
    return locker.run(keys, this.#settingsFor(locker, call), work);
  }

  /** Whether the running work holds all these keys already. */
  isReentrant(locker: Locker, keys: unknown): boolean {
    const { namespace } = this.getSettings(locker);
    return [keys].flat().every((key) => findJoinableLease(locker, toStoreKey(namespace, key)) !== undefined);
  }

  /** The options, laid over the defaults of the store. */
  getSettings(locker: Locker): Settings {
    let settings = this.#settings.get(locker);
    if (!settings) this.#settings.set(locker, (settings = locker.prepare(this.#options)));
    return settings;
  }

  #settingsFor(locker: Locker, { signal, args, self }: CallDetails): Settings {
    let settings = this.getSettings(locker);
    const onBusy = this.#onBusy;
    if (onBusy) settings = { ...settings, onBusy: (busy) => onBusy.call(self, busy, ...args) };
    return signal ? { ...settings, signal } : settings;
  }
}

function readJob(key: string, once: unknown, catchUp: unknown, options: JobOptions): LockRule['job'] {
  if (once === undefined) {
    if (catchUp === undefined) return undefined;
    throw new LockOptionsError('catchUp', "needs `once: 'tick'`.");
  }
  if (once !== 'tick') throw new LockOptionsError('once', "must be 'tick'.");
  prepareJob(options);
  return { key, options, catchUpMs: catchUp === undefined ? 0 : parseDuration('catchUp', catchUp) };
}

function readTransaction(transaction: unknown): string | undefined {
  if (transaction === false) return undefined;
  if (transaction === true) return DEFAULT_DATA_SOURCE;
  if (typeof transaction === 'string' && transaction !== '') return transaction;
  throw new LockOptionsError('transaction', 'must be true, false, or the name of a data source.');
}
