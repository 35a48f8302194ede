import type { LostReason } from '../contract/errors.js';
import type { HeldLease, LeaseHome } from '../lease/held-lease.js';
import type { HoldListener, KeptHold } from '../lease/kept-hold.js';
import type { ReleaseResult } from '../lease/lease.js';

interface SharingLine {
  left(hold: SharedHold, lease: HeldLease, keepMs: number): Promise<ReleaseResult>;
  lost(hold: SharedHold, reason: LostReason): void;
  suspected(hold: SharedHold, error: unknown): void;
  report(work: Promise<unknown>): void;
}

/** A hold that others have beside it. Readers of one process share it; a permit serves one caller after another. */
export class SharedHold implements HoldListener, LeaseHome {
  readonly leases = new Set<HeldLease>();
  /** Monotonic time until which `minHold` keeps it. */
  keepUntil = -Infinity;
  /** Somebody waits for the key alone: no further reader begins in this hold. */
  isClosed = false;

  constructor(
    readonly kept: KeptHold,
    private readonly line: SharingLine,
  ) {}

  passOn(keepMs: number, lease: HeldLease): Promise<ReleaseResult> {
    return this.line.left(this, lease, keepMs);
  }

  onLost(reason: LostReason): void {
    this.line.lost(this, reason);
  }

  onSuspect(error: unknown): void {
    this.line.suspected(this, error);
  }

  report(work: Promise<unknown>): void {
    this.line.report(work);
  }
}
