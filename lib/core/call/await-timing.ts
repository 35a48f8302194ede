/*
 * The async stack trace shows only the `await`s that exist at this moment, so it matters when a nested call reads it:
 *
 *     const result = locks.using('order:7', addItem); // The call starts here, and nothing awaits it yet.
 *     await result; //                                   From here on, the trace leads to the holder.
 *
 * Each function below gives the holder time for one thing. Await it, and then read the trace.
 */

import timers from 'node:timers';

/** Read once, because a nested call must not wait for the fake timers of an application's test. */
const { setImmediate } = timers;

/**
 * Lets the holder reach the `await` that directly follows the call. Most nested calls need no more, so this is as short as
 * it can be. It takes two microtasks:
 *
 * 1. In the first, the holder's synchronous code has run, which is enough for `await this.addItem()`.
 * 2. If an async function passes the promise on with `return this.addItem()`, JavaScript links the two promises in a
 *    microtask of its own. The trace crosses that link only in the second.
 */
export function letHolderAwait(): Promise<void> {
  return Promise.resolve().then();
}

/**
 * Lets the holder reach an `await` that is any number of microtasks away, by waiting for one iteration of the event loop.
 * This is the last chance of a call that does not wait for a busy key.
 */
export function letHolderAwaitLate(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/**
 * Lets the holder leave an `await` whose promise has just settled, so that the trace no longer shows that `await`. Resolves
 * when all pending promise callbacks have run.
 */
export function letHolderGoOn(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve);
    // The fallback for an application's test that fakes `nextTick()`.
    setImmediate(resolve);
  });
}
