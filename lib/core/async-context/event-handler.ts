// Numbers each event that is being handled, in the async context. An error in a handler loses its event, so some checks
// are more lenient there: a wrong lock order, for example, only causes a warning.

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
