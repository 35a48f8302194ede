import type { AcquireRequest, Busy, Hold } from '../../../../lib/core/contract/backend.js';
import { isBusy } from '../../../../lib/core/contract/backend.js';
import { FaultyStore } from './faulty-store.js';

/** Queues in the store, as ZooKeeper does: an acquire settles with the grant, or when its signal aborts. */
export class QueueingStore extends FaultyStore {
  override readonly waits = true;
  queued = 0;
  /** Its process was killed: it stands in no queue any more. */
  isGone = false;

  override async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    this.queued++;
    try {
      for (;;) {
        const answer = await super.acquire(request);
        if (!isBusy(answer) || !request.mayWait || request.signal.aborted) return answer;
        request.onQueued?.();
        await this.#untilFree(request, answer.remainingMs);
        if (this.isGone) return answer;
      }
    } finally {
      this.queued--;
    }
  }
  /** Until it is released, or its lease has ended; looks now and then, as a release may have come before it listened. */
  #untilFree({ key, signal, leaseMs }: AcquireRequest, remainingMs = 0): Promise<void> {
    return new Promise((resolve, reject) => {
      const round = new AbortController();
      const timer = this.storeClock.setTimer(() => round.abort(), Math.min(remainingMs, leaseMs / 3));
      const until = AbortSignal.any([signal, round.signal]);
      const freed = this.real.freed?.(key, until) ?? Promise.reject(new Error('tells nothing'));
      freed.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
}
