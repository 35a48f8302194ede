import { Inject } from '@nestjs/common';
import type { Locker } from '../../core/locker.js';
import { LockNotBoundError } from '../../core/contract/errors.js';
import {
  DUPLICATE_PACKAGE_HINT,
  getLocker,
  LockService,
  describeReplacement,
  getTransactionRunner,
} from '../module/lock.service.js';
import type { TransactionRunner } from '../module/lock.transactions.js';

/** Nest prints the description when it cannot inject the property: it is the help text for a missing module. */
const LOCKS = Symbol(
  'LockService for @Locked: add LockModule.forRoot({ backend }) to the imports of your root module; ' +
    `if it is there, it is of ${DUPLICATE_PACKAGE_HINT}`,
);

interface Bound {
  [LOCKS]?: unknown;
}

/** Has Nest put the module's LockService into every instance of the class, whatever its scope. */
export function injectLockService(prototype: object): void {
  Inject(LockService)(prototype, LOCKS);
}

/** Does by hand what Nest does for the classes it instantiates itself. */
export function bindLockService(instance: object, locks: LockService): void {
  (instance as Bound)[LOCKS] = locks;
}

export function getBoundLockService(instance: object): unknown {
  return (instance as Bound)[LOCKS];
}

/**
 * Whether the instance has no locks yet because its constructor is at work, which only the stack can tell, and only if the
 * call is not far from it.
 */
export function isUnderConstruction(instance: unknown): boolean {
  if (instance === undefined || instance === null || getBoundLockService(instance) !== undefined) return false;
  const { constructor } = instance as { readonly constructor?: { readonly name: string } };
  return constructor !== undefined && String(new Error().stack).includes(` new ${constructor.name} (`);
}

/**
 * The store that a `@Locked` method of this instance locks in. `isEarly`: its constructor has called the method.
 *
 * @throws LockNotBoundError when there is none: better not to run than to run unlocked
 */
export function getBoundLocker(instance: unknown, store: string, method: string, isEarly: boolean): Locker {
  const locks = instance === undefined || instance === null ? undefined : getBoundLockService(instance);
  const locker = getLocker(locks, store, method);
  if (locker) return locker;
  if (!isEarly) throw notBound(locks, method);
  throw new LockNotBoundError(
    `${method} is @Locked, and was called by the constructor: NestJS gives an instance its locks when that has ended. ` +
      'Call it in onModuleInit().',
  );
}

/** For an instance whose locks were found. */
export function warnIfInTransaction(instance: unknown, method: string, isJoined: () => boolean): void {
  getTransactionRunner(getBoundLockService(Object(instance) as object))?.warnIfInTransaction?.(method, isJoined);
}

/**
 * Where a `@Locked` method of this instance gets its transaction.
 *
 * @throws LockNotBoundError when there is nowhere: better not to run than to run outside of one
 */
export function getBoundTransactionRunner(instance: unknown, method: string): TransactionRunner {
  const locks = instance === undefined || instance === null ? undefined : getBoundLockService(instance);
  const transactions = getTransactionRunner(locks);
  if (transactions) return transactions;
  throw notBound(locks, method);
}

function notBound(locks: unknown, method: string): LockNotBoundError {
  return new LockNotBoundError(
    locks === undefined
      ? `${method} is @Locked, but its instance was not made by NestJS with LockModule. ` +
          "Get it from the application, or call bindLocks(instance) of 'nestjs-locked/testing'."
      : `${method} is @Locked, but LockService was replaced by ${describeReplacement(locks)}`,
  );
}
