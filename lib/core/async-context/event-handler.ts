// An error in the handler of an event loses that event, so some checks are more lenient there.

import { ContextSlot } from './context-slot.js';

const eventNumber = new ContextSlot<number>();
let eventCount = 0;

export function runAsEventHandler<T>(handler: () => T): T {
  return eventNumber.run(++eventCount, handler);
}

/** Identifies the event that the current async context handles, if there is one. */
export function getEventNumber(): number | undefined {
  return eventNumber.getStore();
}
