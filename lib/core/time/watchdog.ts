/**
 * Calls `onTimeout` after `ms`, unless it is cancelled first. Pending I/O is read before the call, because after a
 * blocked event loop the reply and the timeout can be ready at the same time. Code that has a `TimerQueue` uses its
 * `afterIo` option instead.
 *
 * @returns a function that cancels the timeout
 */
export function startWatchdog(ms: number, onTimeout: () => void, keepAlive = false): () => void {
  let isCancelled = false;
  const expire = (): void => {
    if (!isCancelled) onTimeout();
  };

  // Node warns about a negative delay, which a deadline gives after a pause.
  const timer = setTimeout(() => setImmediate(expire), Math.max(0, ms));
  if (!keepAlive) timer.unref();

  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

/**
 * Waits for `operation` for at most `ms`, and then settles like `onTimeout`. The operation itself is not cancelled. It
 * costs a timer and several promises, so the requests of a lock use a `TimerQueue` instead.
 */
export function withTimeout<T, Fallback = void>(
  operation: Promise<T>,
  ms: number,
  { onTimeout, keepAlive }: { onTimeout?: () => Fallback | Promise<Fallback>; keepAlive?: boolean } = {},
): Promise<T | Fallback> {
  let cancel: (() => void) | undefined;
  const timeout = new Promise<void>((resolve) => (cancel = startWatchdog(ms, resolve, keepAlive)));
  return Promise.race([operation, timeout.then(onTimeout)]).finally(cancel);
}
