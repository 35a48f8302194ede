import type { AcquireRequest, LockMode, Wish } from '../contract/backend.js';
import type { LazyAbort } from '../util/lazy-abort.js';

/** A line's request, whose signal is made only for the stores that look at it. */
export class LineRequest implements AcquireRequest {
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
    readonly cancelled: LazyAbort,
    private readonly contender: { refused(): void },
  ) {}

  onQueued(): void {
    this.contender.refused();
  }

  /** Without the owner. */
  get wish(): Wish {
    return { mode: this.mode, permits: this.permits };
  }

  get signal(): AbortSignal {
    return this.cancelled.signal;
  }
}
