import { Inject } from '@nestjs/common';
import type { Locker } from '../../core/locker.js';
import { LockNotBoundError } from '../../core/contract/errors.js';
import { getLocker, LockService, describeReplacement, getTransactionRunner } from '../module/lock.service.js';
import type { TransactionRunner } from '../module/lock.transactions.js';

/**
 * The property that holds an instance's LockService. NestJS prints the symbol's description when it cannot inject the
 * property, so the description serves as the error message for a missing LockModule.
 */
const LOCK_SERVICE = Symbol(
  '@Locked needs LockModule.forRoot(), or provideFakeLocks() in a test. Already imported? Check for another copy of nestjs-locked',
);

interface BoundInstance {
  [LOCK_SERVICE]?: unknown;
}

/** Makes NestJS inject the LockService into every instance of the class, in any injection scope. */
export function injectLockService(prototype: object): void {
  Inject(LockService)(prototype, LOCK_SERVICE);
}

/** Sets the LockService of an instance that NestJS did not create. */
export function bindLockService(instance: object, locks: LockService): void {
  (instance as BoundInstance)[LOCK_SERVICE] = locks;
}

export function getBoundLockService(instance: object): unknown {
  return (instance as BoundInstance)[LOCK_SERVICE];
}

/**
 * Whether the instance has no LockService yet because its constructor is still running. This inspects the stack trace,
 * so it misses calls that are nested more deeply than the stack trace limit.
 */
export function isUnderConstruction(instance: unknown): boolean {
  if (instance === undefined || instance === null || getBoundLockService(instance) !== undefined) return false;
  const { constructor } = instance as { readonly constructor?: { readonly name: string } };
  return constructor !== undefined && String(new Error().stack).includes(` new ${constructor.name} (`);
}

/**
 * Returns the Locker for a `@Locked` method of this instance.
 *
 * @param isInConstructor whether the instance's constructor called the method
 * @throws LockNotBoundError if the instance has no usable LockService. The method must never run without its lock.
 */
export function getBoundLocker(
  instance: unknown,
  backendName: string,
  method: string,
  isInConstructor: boolean,
): Locker {
  const locks = instance === undefined || instance === null ? undefined : getBoundLockService(instance);
  const locker = getLocker(locks, backendName, method);
  if (locker) return locker;
  if (!isInConstructor) throw notBoundError(locks, method);
  throw new LockNotBoundError(
    `${method} is @Locked and cannot be called from the constructor, because NestJS injects the LockService afterwards. ` +
      'Call it in onModuleInit() instead.',
  );
}

/** Warns if the method is called inside an open transaction. The instance must already have a LockService. */
export function warnIfInTransaction(instance: unknown, method: string, isReentrant: () => boolean): void {
  getTransactionRunner(getBoundLockService(Object(instance) as object))?.warnIfInTransaction?.(method, isReentrant);
}

/**
 * Returns the TransactionRunner for a `@Locked` method of this instance.
 *
 * @throws LockNotBoundError if there is none. The method must never run without its transaction.
 */
export function getBoundTransactionRunner(instance: unknown, method: string): TransactionRunner {
  const locks = instance === undefined || instance === null ? undefined : getBoundLockService(instance);
  const transactions = getTransactionRunner(locks);
  if (transactions) return transactions;
  throw notBoundError(locks, method);
}

function notBoundError(locks: unknown, method: string): LockNotBoundError {
  return new LockNotBoundError(
    locks === undefined
      ? `${method} is @Locked, but its instance was not created by a NestJS application that imports LockModule.forRoot(). ` +
          "Inject the instance, or in a test call bindLocks(instance) from 'nestjs-locked/testing'."
      : `${method} is @Locked, but LockService was replaced by ${describeReplacement(locks)}`,
  );
}
