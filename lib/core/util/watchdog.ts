/**
 * Calls `onTimeout` after `ms`, unless it is cancelled first. Pending I/O is read before the call, because after a
 * blocked event loop the reply and the timeout can be ready at the same time. Code that has a `TimerQueue` uses its
 * `afterIo` option instead.
 *
 * @returns a function that cancels the timeout
 */
export function startWatchdog(ms: number, onTimeout: () => void): () => void {
  let isCancelled = false;
  const timer = setTimeout(() => {
    setImmediate(() => {
      if (!isCancelled) onTimeout();
    });
  }, ms).unref();
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}
