/*
 * A "caller" is an empty object in the async context that identifies the code of a transaction. A transaction remembers
 * its caller, and ignores code that has another one or none. `detached()` removes the caller, so its queries do not
 * join the transaction that has started it.
 */

import { ContextSlot } from './context-slot.js';

/** Set only by {@link runAsCaller}, so that applications without transactions do not pay for it. */
const callers = new ContextSlot<object | undefined>();

/** Gives `work` an identity, or keeps the current one. All work that it starts shares it, except in `detached()`. */
export function runAsCaller<T>(work: (caller: object) => T): T {
  const caller = getCaller() ?? {};
  return callers.run(caller, work, caller);
}

/** Runs `work` without the current identity, so that it owns none of the caller's transactions. */
export function runWithoutCaller<T>(work: () => T): T {
  return getCaller() ? callers.run(undefined, work) : work();
}

export function getCaller(): object | undefined {
  return callers.getStore();
}
