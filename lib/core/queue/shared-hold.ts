import type { LostReason } from '../contract/errors.js';
import type { HeldLease, LeaseIssuer } from '../lease/held-lease.js';
import type { HoldListener, HoldMonitor } from '../lease/hold-monitor.js';
import type { ReleaseResult } from '../lease/lease.js';
import type { Waiter } from './waiter-list.js';

interface SharedHoldListener {
  endTurn(hold: SharedHold, lease: HeldLease, keepMs: number): Promise<ReleaseResult>;
  onHoldLost(hold: SharedHold, reason: LostReason): void;
  onHoldSuspect(hold: SharedHold, error: unknown): void;
  reportFailure(work: Promise<unknown>): void;
}

/**
 * One hold of a SharedKeyQueue, with its live leases. A read lock serves many local readers concurrently. A permit
 * serves one caller at a time.
 */
export class SharedHold implements HoldListener, LeaseIssuer {
  readonly leases = new Set<HeldLease>();
  /** The monotonic time until which `minHold` keeps the key locked. */
  keepUntil = -Infinity;
  /**
   * Whether the backend reported a waiting writer or failed to answer that check. No more readers may then join this
   * hold.
   */
  isClosed = false;
  /** When the queue sent the latest check that found no waiting writer. */
  #checkedAt = -Infinity;

  constructor(
    readonly monitor: HoldMonitor,
    private readonly queue: SharedHoldListener,
  ) {}

  /**
   * Whether a reader may join without a request to the backend. A check covers the readers that were waiting when it
   * was sent, even if its reply took longer than `handOver.time`. Otherwise they would repeat the check forever.
   */
  admits({ settings, since }: Waiter<HeldLease>): boolean {
    return since <= this.#checkedAt ? this.monitor.isReusableFor(settings) : this.monitor.canHandOver(settings);
  }

  /** Records that no writer was waiting at the monotonic time `at`. */
  confirmNoWriters(at: number): void {
    this.#checkedAt = at;
    this.monitor.resetHandoverWindow(at);
  }

  endTurn(keepMs: number, lease: HeldLease): Promise<ReleaseResult> {
    return this.queue.endTurn(this, lease, keepMs);
  }

  onLost(reason: LostReason): void {
    this.queue.onHoldLost(this, reason);
  }

  onSuspect(error: unknown): void {
    this.queue.onHoldSuspect(this, error);
  }

  reportFailure(work: Promise<unknown>): void {
    this.queue.reportFailure(work);
  }
}
