import type { AcquireRequest, LockMode, Wish } from '../contract/backend.js';
import type { LazyAbort } from '../util/lazy-abort.js';

/** A line's request, whose signal is made only for the stores that look at it. */
export class KeyQueueRequest implements AcquireRequest {
  constructor(
    readonly key: string,
    readonly owner: string,
    readonly leaseMs: number,
    readonly turns: number,
    readonly mode: LockMode,
    readonly permits: number | undefined,
    readonly mayWait: boolean,
    readonly joinsQueue: boolean,
    readonly since: number,
    readonly cancellation: LazyAbort,
    private readonly listener: { onQueued(): void },
  ) {}

  onQueued(): void {
    this.listener.onQueued();
  }

  /** Without the owner. */
  get access(): Wish {
    return { mode: this.mode, permits: this.permits };
  }

  get signal(): AbortSignal {
    return this.cancellation.signal;
  }
}
