/*
 * Code hands work off to an event handler or to `detached()`. A database client may keep its transaction in the async
 * context, and then still reports it in that work. A lock there is not refused, because the transaction is another's.
 */

import { ContextSlot } from './context-slot.js';

const handedOff = new ContextSlot<true | undefined>();

export function runHandedOff<T>(work: () => T): T {
  return handedOff.run(true, work);
}

/** Runs work that owns the transactions that are open in it, such as a job or the callback of a new transaction. */
export function runAsOwnWork<T>(work: () => T): T {
  return handedOff.run(undefined, work);
}

export function isHandedOff(): boolean {
  return handedOff.getStore() === true;
}
