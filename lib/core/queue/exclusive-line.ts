import type { LostReason } from '../contract/errors.js';
import { HeldLease, type LeaseHome } from '../lease/held-lease.js';
import type { HoldListener, KeptHold } from '../lease/kept-hold.js';
import type { ReleaseResult } from '../lease/lease.js';
import { Line, RELEASED } from './line.js';

/** The line for a key that one caller at a time holds. */
export class ExclusiveLine extends Line implements HoldListener, LeaseHome {
  #kept: KeptHold | undefined;
  #lease: HeldLease | undefined;

  passOn(keepMs: number): Promise<ReleaseResult> {
    this.#lease = undefined;
    const kept = this.#kept;
    if (!kept) return RELEASED;
    const next = this.room.head;
    if (next && keepMs <= 0 && kept.canServe(next.settings)) {
      this.#serve(kept, true);
      return RELEASED;
    }
    this.#kept = undefined;
    return this.giveBack(kept, Math.max(0, keepMs));
  }

  onLost(reason: LostReason): void {
    const lease = this.#lease;
    this.#lease = this.#kept = undefined;
    lease?.lost(reason);
    // The lost turn frees the line now, not when its function settles.
    this.advance();
  }

  onSuspect(error: unknown): void {
    this.context.telemetry.suspect(this.#lease?.settings.label ?? '', error);
  }

  revoke(reason: LostReason): void {
    this.#lease?.revoke(reason);
  }

  protected get present(): HeldLease | undefined {
    return this.#lease;
  }

  protected get isTaken(): boolean {
    return (this.#lease ?? this.room.head) !== undefined;
  }

  protected get isServed(): boolean {
    return this.#kept !== undefined;
  }

  protected get isEmpty(): boolean {
    return true;
  }

  protected won(kept: KeptHold): void {
    this.#kept = kept;
    kept.keepFor(this);
    // The machine may have slept since it was granted: nobody begins on what is in doubt.
    const isSafe = kept.isSafe();
    if (kept.isFinal) return;
    const head = this.room.head;
    // Whoever contended may have left, and another kind of lease be wanted by now.
    if (isSafe && head?.settings.leaseMs === kept.settings.leaseMs) {
      this.#serve(kept, false);
      return;
    }
    this.#kept = undefined;
    this.report(this.giveBack(kept, 0));
  }

  #serve(kept: KeptHold, handedOver: boolean): void {
    const turn = this.room.callNext();
    if (!turn) return;
    this.#lease = new HeldLease(this.context, turn, kept, this);
    this.context.telemetry.granted(turn.settings.label, this.#lease.token, turn.since, handedOver);
    turn.resolve(this.#lease);
  }
}
