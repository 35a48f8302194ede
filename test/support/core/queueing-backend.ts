import type { AcquireRequest, Busy, Hold } from '../../../lib/core/contract/backend.js';
import { isBusy } from '../../../lib/core/contract/backend.js';
import { FaultyBackend } from './faulty-backend.js';

/**
 * A backend with its own queue, like ZooKeeper: a waiting acquire settles only on a grant or when its signal aborts.
 */
export class QueueingBackend extends FaultyBackend {
  override readonly waits = true;
  queued = 0;
  /** Set when the process has been killed, so that its acquires stop waiting. */
  isKilled = false;

  override async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    this.queued++;
    try {
      for (;;) {
        const reply = await super.acquire(request);
        if (!isBusy(reply) || !request.mayWait || request.signal.aborted) return reply;
        request.onQueued?.();
        await this.#waitUntilFree(request, reply.remainingMs);
        if (this.isKilled) return reply;
      }
    } finally {
      this.queued--;
    }
  }
  /**
   * Waits until the key is released or expires. Also returns periodically, in case a release came before it subscribed.
   */
  #waitUntilFree({ key, signal, leaseMs }: AcquireRequest, remainingMs = 0): Promise<void> {
    return new Promise((resolve, reject) => {
      const poll = new AbortController();
      const timer = this.backendClock.setTimer(() => poll.abort(), Math.min(remainingMs, leaseMs / 3));
      const until = AbortSignal.any([signal, poll.signal]);
      const freed = this.real.freed?.(key, until) ?? Promise.reject(new Error('The inner backend has no freed().'));
      freed.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
}
