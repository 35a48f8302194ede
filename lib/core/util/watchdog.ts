/**
 * Calls `onSilence` after `ms`, unless it is cancelled first. Pending I/O is read before the call, because a process that was
 * blocked finds the reply and the timeout due together. Code that owns an `AlarmClock` uses its `afterReading` option instead.
 *
 * @returns a function that cancels the timeout
 */
export function startWatchdog(ms: number, onSilence: () => void): () => void {
  let isCalledOff = false;
  const timer = setTimeout(() => {
    setImmediate(() => {
      if (!isCalledOff) onSilence();
    });
  }, ms).unref();
  return () => {
    isCalledOff = true;
    clearTimeout(timer);
  };
}
