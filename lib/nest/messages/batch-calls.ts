import { ContextSlot } from '../../core/async-context/context-slot.js';

/**
 * The unfinished calls of methods with `batch` that the handler of the current RabbitMQ event has made. A run works in no
 * caller's async context, so only these calls tell whether the event's items have been stored.
 */
export const runningBatchCalls = new ContextSlot<Set<Promise<unknown>>>();

/** Keeps `call` in {@link runningBatchCalls} until it ends. */
export async function trackBatchCall(call: Promise<unknown>): Promise<unknown> {
  const calls = runningBatchCalls.getStore();
  calls?.add(call);

  try {
    return await call;
  } finally {
    calls?.delete(call);
  }
}
