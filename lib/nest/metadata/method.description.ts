import type { LeaseOrSet, LockRule } from './lock.rule.js';

/** Any decorated method. The decorator's signature has already checked its parameter and return types. */
export type Method = (this: unknown, ...args: unknown[]) => unknown;

/** A callback that runs while the lock is held. */
export type LockCallback = (held: LeaseOrSet) => unknown;

/** Describes a `@Locked` method. Created once, when the class is defined. */
export interface LockedMethod {
  /** `OrderService.pay`, for messages. */
  readonly name: string;
  readonly property: string | symbol;
  readonly rule: LockRule;
  /**
   * The declared return type. The wrapper must return the same kind of value before it has the lock and can call the
   * method.
   */
  readonly returns: 'promise' | 'observable' | 'undeclared';
  /**
   * Builds the key or keys for one call, before any request to the backend.
   *
   * @throws LockKeyError if the arguments do not give a valid key
   */
  resolveKeys(self: unknown, args: readonly unknown[]): string | readonly string[];
}
