// A backend that may have lost locks, such as Redis after a restart, grants none for a while. That is a "pause". A
// request then fails like one in an outage, so its caller gets `onUnavailable`. Unlike an outage, the pause has a known
// end, so a caller waits for it as long as its `wait` allows. A caller with `wait: 0` only refuses to wait for a
// holder, so it waits for a pause that ends within `operationTimeout`.

import type { LockBackendError } from '../contract/errors.js';

const pauseLengths = new WeakMap<object, number>();

/** Marks a transient error as the result of a pause that ends in `remainingMs`. */
export function markAsPause(error: LockBackendError, remainingMs: number): LockBackendError {
  pauseLengths.set(error, remainingMs);
  return error;
}

/** Returns how long the pause still had to last when it caused the error, or `undefined` for any other error. */
export function getPauseMs(error: unknown): number | undefined {
  return pauseLengths.get(Object(error) as object);
}
