/*
 * Some changes to NestJS serve only locked methods, so they wait until this process has applied a lock decorator. The
 * providers of an application would be too narrow a test: a module can be loaded lazily, and any object's method can be
 * registered on a server.
 */

const listeners = new Set<() => void>();
let hasDecorator = false;

/** Call this whenever `@Locked` or `@UseLock` is applied. */
export function reportLockDecorator(): void {
  hasDecorator = true;

  for (const listener of listeners) {
    listeners.delete(listener);
    listener();
  }
}

/**
 * Calls `listener` once, when the first lock decorator is applied. If that has already happened, the call is immediate.
 *
 * @returns a function that removes the listener
 */
export function onFirstLockDecorator(listener: () => void): () => void {
  if (hasDecorator) listener();
  else listeners.add(listener);

  return () => listeners.delete(listener);
}
