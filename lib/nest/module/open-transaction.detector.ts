import { Logger } from '@nestjs/common';
import { isObject } from '../../core/util/is-object.js';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { separateTransactions } from '../../fencing/clients/nestjs-cls/cls.host.js';
import { isInMikroOrmTransaction } from '../../fencing/clients/mikro-orm/mikro-orm.client.js';
import { mongooseTransactions } from '../../fencing/clients/mongodb/mongoose.client.js';
import { hasMethods, type Methods } from '../../fencing/transaction/transaction-client.js';

interface Manager {
  readonly queryRunner?: { readonly isTransactionActive?: boolean };
}

/** Returns whether the current async context is inside a transaction. */
type TransactionProbe = () => boolean;

/**
 * Detects locks that are acquired inside a transaction. Such a lock is released before the transaction commits, so the
 * next holder does not see the writes. Only some transactions can be detected, so this logs a warning instead of
 * throwing.
 */
export class OpenTransactionDetector {
  /** Whether one of the providers is a TransactionHost of nestjs-cls. */
  hasTransactionHost = false;
  readonly #probes: TransactionProbe[] = [];
  readonly #warnedMethods = new Set<string>();

  /** Adds a probe for each of the application's providers that can report an open transaction. */
  discover(candidates: Iterable<unknown>): void {
    for (const candidate of new Set(candidates)) {
      // Some providers, such as the proxies of nestjs-cls, throw when they are used or probed outside a request.
      const probe = ignoreErrors(() => createProbe(candidate));
      if (probe) this.addProbe(probe);
      if (probe && isTransactionHost(candidate)) this.hasTransactionHost = true;
    }
  }

  addProbe(probe: TransactionProbe): void {
    this.#probes.push(probe);
  }

  /**
   * Warns at most once per method.
   *
   * @param isReentrant whether the caller already holds the key. In that case the outer call releases the lock, so
   * there is no warning.
   */
  warnIfInTransaction(method: string, isReentrant: () => boolean): void {
    if (this.#probes.length === 0 || this.#warnedMethods.has(method)) return;
    if (!this.#probes.some((isOpen) => ignoreErrors(isOpen)) || isReentrant()) return;
    this.#warnedMethods.add(method);
    new Logger('nestjs-locked').warn(
      `${method} acquires its lock inside a transaction. The lock is released before the transaction commits, so the next holder ` +
        'will not see the writes. Put @Locked above @Transactional, or start the transaction inside the locked method.',
    );
  }
}

function createProbe(candidate: unknown): TransactionProbe | undefined {
  const { manager, createQueryRunner, base } = Object(candidate) as {
    readonly [name: string]: unknown;
  };
  // A TypeORM DataSource. Inside a transaction, typeorm-transactional replaces its `manager`.
  if (typeof createQueryRunner === 'function' && isObject(manager)) {
    return () => (candidate as { readonly manager: Manager }).manager.queryRunner?.isTransactionActive === true;
  }
  // The TransactionHost of nestjs-cls, for any database.
  if (isTransactionHost(candidate)) {
    separateTransactions(candidate as object);
    return () => (candidate as Methods<'isTransactionActive', unknown>).isTransactionActive() === true;
  }
  if (hasMethods(candidate, 'transactional', 'getTransactionContext')) return () => isInMikroOrmTransaction(candidate);
  // A Mongoose connection. Unlike a mock, whose methods must not be wrapped, it knows the version of Mongoose.
  if (hasMethods(candidate, 'asPromise') && isObject(base) && typeof Reflect.get(base, 'version') === 'string') {
    const client = mongooseTransactions(candidate as never);
    return () => client.isInTransaction();
  }
  return undefined;
}

function isTransactionHost(candidate: unknown): boolean {
  return hasMethods(candidate, 'isTransactionActive', 'withTransaction');
}
