import * as current from 'nestjs-locked';
import { createController, type Ship, startWorker, type Worker, type WorkerTransport } from './worker.js';

/** The exports of this release or an older one. */
export type Library = typeof current;

/** Returns an error of each class, by a name for `Order.failure`. */
export function createFailures(library: Library = current): Record<string, current.LockError> {
  const context = { key: 'order:7' };
  return {
    aborted: new library.LockAbortedError(context),
    backend: new library.LockBackendError('The server is down.', { outcome: 'unknown' }),
    busy: new library.LockBusyError(context),
    completed: new library.LockLostError('expired', { completed: true }),
    interrupted: new library.LockLostError('expired', { completed: false }),
    key: new library.LockKeyError('A key must not be empty.'),
    notBound: new library.LockNotBoundError('The instance is not bound.'),
    options: new library.LockOptionsError('wait', 'is invalid.'),
    quota: new library.LockQuotaError('callers waiting', 5, context),
    shutdown: new library.LockShutdownError(context),
    stale: new library.StaleTokenError(context),
    timeout: new library.LockTimeoutError(50, context),
    usage: new library.LockUsageError('The call would deadlock.'),
  };
}

export const FAILURES = Object.keys(createFailures());

/** Returns a handler that throws the lock error that an order names, or else an ordinary error. */
export function createFailingHandler(library: Library = current): Ship {
  return ({ failure = '' }) => Promise.reject(createFailures(library)[failure] ?? new Error('The order is unknown.'));
}

export function startFailingWorker(transport: WorkerTransport, library: Library = current): Promise<Worker> {
  return startWorker(transport, {
    imports: [library.LockModule.forRoot({ backend: library.memory() })],
    controllers: [createController(createFailingHandler(library))],
  });
}
