import { setMaxListeners } from 'node:events';
import { LockAbortedError } from '../../contract/errors.js';

/**
 * What `begin` comes to, as long as this caller wants to wait for it. What was begun goes on, because others may wait for it.
 *
 * @throws LockAbortedError
 */
export function raceWithSignal<T>(
  begin: () => Promise<T>,
  signal: AbortSignal | undefined,
  where: { readonly key: string; readonly backend: string },
): Promise<T> {
  if (!signal) return begin();
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new LockAbortedError({ ...where, cause: signal.reason }));
    if (signal.aborted) {
      abort();
      return;
    }
    // Many may wait with one signal: that of a shutdown, for example.
    setMaxListeners(0, signal);
    signal.addEventListener('abort', abort, { once: true });
    begin()
      .finally(() => signal.removeEventListener('abort', abort))
      .then(resolve, reject);
  });
}
