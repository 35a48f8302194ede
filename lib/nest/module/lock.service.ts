import type { Locker } from '../../core/locker.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { DEFAULT_BACKEND } from './default-backend.js';
import type { TransactionRunner } from './lock.transactions.js';

export type Lockers = ReadonlyMap<string, Locker>;

/**
 * A LockService has itself as the property of this name. Tracing packages put a Proxy around it, and a Proxy gives access to
 * properties, but not to private fields.
 */
const ITSELF = Symbol('nestjs-locked:itself');
/** The same for all copies of this package in one process, so that each can tell a LockService of another one from a mock. */
const OF_ANY_COPY = Symbol.for('nestjs-locked.LockService');

/** How two copies come about, and what to do. */
export const DUPLICATE_PACKAGE_HINT =
  'another copy of nestjs-locked. Load one copy only: see `npm ls nestjs-locked`, ' +
  'and let all code of the application either import it or require it.';

/** The LockService that `value` is, or is a Proxy of; `undefined` when it is none of ours, but a mock for example. */
let serviceOf: (value: unknown) => LockService | undefined;

/**
 * The Locker of one store behind an injected LockService; `undefined` when `value` is none of ours. `user` is who asks, for
 * the message.
 *
 * @throws LockOptionsError when the module has no such store
 */
export let getLocker: (value: unknown, store: string, user: string) => Locker | undefined;

/** Where its `@Locked` methods get their transactions; `undefined` when `value` is none of ours, or was given none. */
export let getTransactionRunner: (value: unknown) => TransactionRunner | undefined;

/** Takes locks by hand, where {@link Locked} does not fit. Inject it; `on('ledger')` is the store of that name. */
export class LockService {
  readonly #lockers: Lockers;
  readonly #transactions: TransactionRunner | undefined;
  /** Name of the store, as the module was given it. */
  readonly name: string;

  /** {@inheritDoc Locker.using} */
  readonly using: Locker['using'];
  /** {@inheritDoc Locker.acquire} */
  readonly acquire: Locker['acquire'];
  /** {@inheritDoc Locker.tryAcquire} */
  readonly tryAcquire: Locker['tryAcquire'];
  /** {@inheritDoc Locker.lead} */
  readonly lead: Locker['lead'];
  /** {@inheritDoc Locker.leads} */
  readonly leads: Locker['leads'];
  /** {@inheritDoc Locker.once} */
  readonly once: Locker['once'];
  /** {@inheritDoc Locker.refresh} */
  readonly refresh: Locker['refresh'];
  /** {@inheritDoc Locker.jobStatus} */
  readonly jobStatus: Locker['jobStatus'];
  /** {@inheritDoc Locker.ping} */
  readonly ping: Locker['ping'];

  /** @internal Made by LockModule. */
  constructor(lockers: Lockers, name: string = DEFAULT_BACKEND, transactions?: TransactionRunner) {
    this.#lockers = lockers;
    this.#transactions = transactions;
    this.name = name;
    Object.defineProperty(this, ITSELF, { value: this });
    Object.defineProperty(this, OF_ANY_COPY, { value: true });
    const locker = find(lockers, name);
    this.using = locker.using.bind(locker);
    this.acquire = locker.acquire.bind(locker);
    this.tryAcquire = locker.tryAcquire.bind(locker);
    this.lead = locker.lead.bind(locker);
    this.leads = locker.leads.bind(locker);
    this.once = locker.once.bind(locker);
    this.refresh = locker.refresh.bind(locker);
    this.jobStatus = locker.jobStatus.bind(locker);
    this.ping = locker.ping.bind(locker);
  }

  /**
   * The locks of another store of this module.
   *
   * @throws LockOptionsError when the module has no store of that name
   */
  on(store: string): LockService {
    return store === this.name ? this : new LockService(this.#lockers, store, this.#transactions);
  }

  static {
    serviceOf = (value) => {
      const itself: unknown = (value as { [ITSELF]?: unknown } | null | undefined)?.[ITSELF];
      // An auto-mock has every property that it is asked for, but no private field.
      return typeof itself === 'object' && itself !== null && #lockers in itself ? itself : undefined;
    };
    getLocker = (value, store, user) => {
      const service = serviceOf(value);
      return service && find(service.#lockers, store, user);
    };
    getTransactionRunner = (value) => {
      const service = serviceOf(value);
      return service && service.#transactions;
    };
  }
}

/** Names what stands in the place of our LockService, and says what to do. */
export function describeReplacement(value: unknown): string {
  // An auto-mock has every property that it is asked for, but never as `true`.
  const isOfAnotherCopy = (value as { [OF_ANY_COPY]?: unknown } | null | undefined)?.[OF_ANY_COPY] === true;
  if (isOfAnotherCopy) return `that of ${DUPLICATE_PACKAGE_HINT}`;
  return "another object, perhaps a mock. In tests, use provideFakeLocks() of 'nestjs-locked/testing'.";
}

function find(lockers: Lockers, name: string, user?: string): Locker {
  const locker = lockers.get(name);
  if (locker) return locker;
  const known = [...lockers.keys()].join(', ');
  const whose = user === undefined ? '' : `of ${user} `;
  throw new LockOptionsError('backend', `${whose}is '${name}', but LockModule has no such store. It has: ${known}.`);
}
