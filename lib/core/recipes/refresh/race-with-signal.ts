import { setMaxListeners } from 'node:events';
import { LockAbortedError } from '../../contract/errors.js';

/**
 * Starts an operation and waits for it until `signal` aborts. An abort does not cancel the operation, because other
 * callers may be waiting for it.
 *
 * @throws LockAbortedError if the signal aborts first
 */
export function raceWithSignal<T>(
  start: () => Promise<T>,
  signal: AbortSignal | undefined,
  errorContext: { readonly key: string; readonly backend: string },
): Promise<T> {
  if (!signal) return start();
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new LockAbortedError({ ...errorContext, cause: signal.reason }));

    if (signal.aborted) {
      abort();
      return;
    }

    // Many callers can share one signal, such as a shutdown signal.
    setMaxListeners(0, signal);
    signal.addEventListener('abort', abort, { once: true });
    start()
      .finally(() => signal.removeEventListener('abort', abort))
      .then(resolve, reject);
  });
}
