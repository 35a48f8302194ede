// A mock between a holder and its nested call can hide the holder's `await`, so the two wait for each other. The call's own
// `wait` is longer than a test may take, and the test runner's timeout would name no cause. Fake locks end that wait earlier.

import timers from 'node:timers';

/** Read once, because the runner's timeout is in real time, whatever a test does with its fake timers. */
const { setInterval, clearInterval } = timers;

/** Jest and Vitest give a test 5 s. */
const MAX_WAIT_MS = 3_000;

/** Implements `LockerContext.limitNestedWait`. */
export function limitNestedWait(tryToEnd: () => void): () => void {
  const timer = setInterval(tryToEnd, MAX_WAIT_MS).unref();
  return () => clearInterval(timer);
}
