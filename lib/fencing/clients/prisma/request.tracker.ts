// Prisma can end a transaction between the statements of a nested write, and then stores the remaining ones. Each fenced
// transaction therefore has a tracker of its running requests, which makes COMMIT and ROLLBACK wait for them.

import type { StatementMonitor } from '../../transaction/statements/statement.monitor.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';
import { isRawQuery, type Request } from './prisma.internals.js';

export class RequestTracker {
  readonly #running = new Set<Promise<unknown>>();

  constructor(readonly monitor: StatementMonitor) {
    monitor.countsQueries = true;
  }

  /**
   * Sends a query of the transaction with `send`, and tracks it until its reply.
   *
   * @throws LockUsageError for the query of a model, if the transaction's callback has ended
   */
  sendQuery(request: Request, send: () => Promise<unknown>): Promise<unknown> {
    if (this.monitor.isOpen) return this.#track(send());
    // On MySQL, the library's own COMMIT and ROLLBACK are raw queries, so those wait instead of being refused.
    if (!isRawQuery(request)) throw createLateQueryError();
    return this.#track(Promise.allSettled(this.#running).then(send));
  }

  /** Sends Prisma's own COMMIT or ROLLBACK with `send`, once the running requests have ended. */
  sendEnd(send: () => unknown): unknown {
    if (this.#running.size === 0) return send();
    return Promise.allSettled(this.#running).then(send);
  }

  #track(reply: Promise<unknown>): Promise<unknown> {
    this.#running.add(reply);
    this.monitor.queries.start();
    return reply.finally(() => {
      const wasRunning = this.#running.delete(reply);
      if (wasRunning) this.monitor.queries.end();
    });
  }
}

const trackersById = new Map<unknown, RequestTracker>();

/**
 * @param transactionId Prisma's ID of a fenced transaction. A mock has none, and gets no tracker.
 * @returns a function to call once the transaction has ended
 */
export function startTracking(transactionId: unknown, monitor: StatementMonitor): () => void {
  if (transactionId !== undefined) trackersById.set(transactionId, new RequestTracker(monitor));

  return () => {
    trackersById.delete(transactionId);
  };
}

/** Returns `undefined` unless this is Prisma's ID of a running fenced transaction. */
export function findRequestTracker(transactionId: unknown): RequestTracker | undefined {
  return trackersById.get(transactionId);
}
