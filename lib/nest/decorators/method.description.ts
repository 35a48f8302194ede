import type { LeaseOrSet, LockRule } from '../invocation/lock.rule.js';

/** Every method that stands under a decorator; its types were checked there. */
export type Method = (this: unknown, ...args: unknown[]) => unknown;

/** What is done under the lock. */
export type LockCallback = (held: LeaseOrSet) => unknown;

/** What is known of a `@Locked` method when its class is defined. */
export interface LockedMethod {
  /** `OrderService.pay`, for messages. */
  readonly name: string;
  readonly property: string | symbol;
  readonly rule: LockRule;
  /** What it returns: known before it is called, for it is not called before there is a lock. */
  readonly returns: 'promise' | 'observable' | 'undeclared';
  /** @throws LockKeyError before anything is touched */
  resolveKeys(self: unknown, args: readonly unknown[]): string | readonly string[];
}
