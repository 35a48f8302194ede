import type { LostReason } from '../contract/errors.js';
import { HeldLease, type LeaseIssuer } from '../lease/held-lease.js';
import type { HoldListener, HoldMonitor } from '../lease/hold-monitor.js';
import type { ReleaseResult } from '../lease/lease.js';
import { KeyQueue, RELEASED } from './key-queue.js';

/** The line for a key that one caller at a time holds. */
export class ExclusiveKeyQueue extends KeyQueue implements HoldListener, LeaseIssuer {
  #kept: HoldMonitor | undefined;
  #lease: HeldLease | undefined;

  endTurn(keepMs: number): Promise<ReleaseResult> {
    this.#lease = undefined;
    const kept = this.#kept;
    if (!kept) return RELEASED;
    const next = this.waiters.head;
    if (next && keepMs <= 0 && kept.canHandOver(next.settings)) {
      this.#serve(kept, true);
      return RELEASED;
    }
    this.#kept = undefined;
    return this.releaseHold(kept, Math.max(0, keepMs));
  }

  onLost(reason: LostReason): void {
    const lease = this.#lease;
    this.#lease = this.#kept = undefined;
    lease?.markLost(reason);
    // The lost turn frees the line now, not when its function settles.
    this.advance();
  }

  onSuspect(error: unknown): void {
    this.context.telemetry.suspect(this.#lease?.settings.label ?? '', error);
  }

  revoke(reason: LostReason): void {
    this.#lease?.revoke(reason);
  }

  protected get localHolder(): HeldLease | undefined {
    return this.#lease;
  }

  protected get isKnownBusy(): boolean {
    return (this.#lease ?? this.waiters.head) !== undefined;
  }

  protected get needsNoHold(): boolean {
    return this.#kept !== undefined;
  }

  protected get hasNoHolds(): boolean {
    return true;
  }

  protected onGranted(kept: HoldMonitor): void {
    this.#kept = kept;
    kept.start(this);
    // The machine may have slept since it was granted: nobody begins on what is in doubt.
    const isSafe = kept.isSafe();
    if (kept.isFinal) return;
    const head = this.waiters.head;
    // Whoever contended may have left, and another kind of lease be wanted by now.
    if (isSafe && head?.settings.leaseMs === kept.settings.leaseMs) {
      this.#serve(kept, false);
      return;
    }
    this.#kept = undefined;
    this.reportFailure(this.releaseHold(kept, 0));
  }

  #serve(kept: HoldMonitor, handedOver: boolean): void {
    const turn = this.waiters.dequeue();
    if (!turn) return;
    this.#lease = new HeldLease(this.context, turn, kept, this);
    this.context.telemetry.granted(turn.settings.label, this.#lease.token, turn.since, handedOver);
    turn.resolve(this.#lease);
  }
}
