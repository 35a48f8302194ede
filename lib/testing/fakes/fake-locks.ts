import { AsyncLocalStorage } from 'node:async_hooks';
import type { Provider } from '@nestjs/common';
import { LockUsageError } from '../../core/contract/errors.js';
import { bindLockService } from '../../nest/invocation/lock.binding.js';
import { getLocksToken } from '../../nest/module/inject-locks.decorator.js';
import { DEFAULT_BACKEND } from '../../nest/module/default-backend.js';
import { LockService } from '../../nest/module/lock.service.js';
import type { TransactionRunner } from '../../nest/module/lock.transactions.js';
import { FakeBackend } from './fake-backend.js';
import { FakeLocker } from './fake-locker.js';

/** Methods with `transaction` run as they are: what their `currentTransaction()` is, `insideTransaction()` says. */
class NoTransactions implements TransactionRunner {
  /** Names of the data sources whose transactions would be open here. */
  readonly #open = new AsyncLocalStorage<readonly string[]>();

  async run(dataSource: string, _held: unknown, work: () => unknown): Promise<unknown> {
    const open = this.#open.getStore() ?? [];
    if (open.includes(dataSource)) {
      throw new LockUsageError(
        'A transaction of this DataSource is open here already. Use currentTransaction() in the inner method.',
      );
    }
    return await this.#open.run([...open, dataSource], async () => await work());
  }

  checkDataSource(): Promise<void> {
    return Promise.resolve();
  }
}

/**
 * Locks for tests of services: real ones, in memory, that a test can look into and disturb. Keys are full ones, namespace
 * included where a decorator gives one.
 */
export class FakeLocks {
  /** For the `providers` of a testing module. */
  readonly providers: Provider[];
  /** For services that are made by hand. */
  readonly locks: LockService;
  readonly #keys = {
    acquired: [] as string[],
    busy: new Set<string>(),
    /** Those of the busy ones that outlast every wait. */
    outlasting: new Set<string>(),
    losing: new Set<string>(),
  };
  readonly #backends: readonly FakeBackend[];

  /** @param stores names of the stores besides the default one */
  constructor(...stores: string[]) {
    const names = [DEFAULT_BACKEND, ...stores];
    const backends = names.map((name) => [name, new FakeBackend(this.#keys)] as const);
    const lockers = new Map(backends.map(([name, backend]) => [name, new FakeLocker(name, backend, this.#keys)]));
    this.#backends = backends.map(([, backend]) => backend);
    this.locks = new LockService(lockers, DEFAULT_BACKEND, new NoTransactions());
    this.providers = names.map((name) => ({ provide: getLocksToken(name), useValue: this.locks.on(name) }));
  }

  /** Keys that were taken so far, in their order. */
  get keys(): readonly string[] {
    return [...this.#keys.acquired];
  }

  /** Somebody else holds the key from now on: callers get LockBusyError, or what `onBusy` says, and do not wait. */
  busy(key: string): void {
    this.#keys.busy.add(key);
    this.#keys.outlasting.delete(key);
  }

  /**
   * The same, but callers get the LockTimeoutError that a real store gives after the wait, at once. Who does not want to wait
   * (`wait: 0`) gets LockBusyError.
   */
  timeout(key: string): void {
    this.busy(key);
    this.#keys.outlasting.add(key);
  }

  /** The other one gives the key back. */
  free(key: string): void {
    this.#keys.busy.delete(key);
    this.#keys.outlasting.delete(key);
    for (const backend of this.#backends) backend.free(key);
  }

  /** From now on a lease on the key is lost as soon as the work under it begins. */
  loseDuring(key: string): void {
    this.#keys.losing.add(key);
  }
}

/** `const fake = provideFakeLocks();` and then `providers: [OrderService, ...fake.providers]` in a testing module. */
export function provideFakeLocks(...stores: string[]): FakeLocks {
  return new FakeLocks(...stores);
}

/**
 * Connects the `@Locked` methods of an instance created with `new` to a lock service, and returns the instance:
 * `const orders = bindLocks(new OrderService(), fake);`
 *
 * @param locks defaults to a new {@link FakeLocks}
 */
export function bindLocks<T extends object>(instance: T, locks: FakeLocks | LockService = new FakeLocks()): T {
  bindLockService(instance, locks instanceof FakeLocks ? locks.locks : locks);
  return instance;
}
