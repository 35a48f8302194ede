import type { LostReason } from '../contract/errors.js';
import { HeldLease } from '../lease/held-lease.js';
import type { HoldMonitor } from '../lease/hold-monitor.js';
import type { ReleaseResult } from '../lease/lease.js';
import { KeyQueue, RELEASED } from './key-queue.js';
import { SharedHold } from './shared-hold.js';

/**
 * The line for a key that several hold together. All readers of this process stand on one hold, so the store sees processes, not
 * requests. Each permit is a hold of its own.
 */
export class SharedKeyQueue extends KeyQueue {
  readonly #holds = new Set<SharedHold>();
  /** Where further readers may begin. */
  #open: SharedHold | undefined;
  /** The store is asked whether they still may. */
  #isAsking = false;

  revoke(reason: LostReason): void {
    for (const { leases } of [...this.#holds]) for (const lease of [...leases]) lease.revoke(reason);
  }

  override onBusy(): void {
    super.onBusy();
    this.waiters.rejectTryOnce();
  }

  endTurn(hold: SharedHold, lease: HeldLease, keepMs: number): Promise<ReleaseResult> {
    const { monitor: kept, leases } = hold;
    const now = this.context.clock.mono();
    hold.keepUntil = Math.max(hold.keepUntil, now + keepMs);
    leases.delete(lease);
    if (leases.size > 0) return RELEASED;
    const next = this.waiters.head;
    if (next && hold.keepUntil <= now && kept.canHandOver(next.settings)) {
      this.#serve(hold, true);
      this.advance();
      return RELEASED;
    }
    this.#forget(hold);
    return this.releaseHold(kept, Math.max(0, hold.keepUntil - now));
  }

  onHoldLost(hold: SharedHold, reason: LostReason): void {
    this.#forget(hold);
    for (const lease of [...hold.leases]) lease.markLost(reason);
    this.advance();
  }

  onHoldSuspect({ leases }: SharedHold, error: unknown): void {
    const [lease] = leases;
    this.context.telemetry.suspect(lease?.settings.label ?? '', error);
  }

  protected get localHolder(): undefined {
    return undefined;
  }

  protected get isKnownBusy(): boolean {
    return this.#hasAllPermits || (this.hasSeenBusy && this.waiters.head !== undefined);
  }

  get #hasAllPermits(): boolean {
    const [hold] = this.#holds;
    return hold !== undefined && this.#holds.size >= hold.monitor.settings.permits;
  }

  protected get needsNoHold(): boolean {
    return this.#isAsking || this.#hasAllPermits;
  }

  protected get hasNoHolds(): boolean {
    return this.#holds.size === 0;
  }

  protected override advance(): void {
    if (this.#open) this.#letIn(this.#open);
    if (this.#hasAllPermits) this.waiters.rejectTryOnce(true);
    super.advance();
  }

  protected onGranted(kept: HoldMonitor): void {
    const hold = new SharedHold(kept, this);
    this.#holds.add(hold);
    kept.start(hold);
    // The machine may have slept since it was granted: nobody begins on what is in doubt.
    const isSafe = kept.isSafe();
    if (kept.isFinal) return;
    const { hasSeenBusy: isRefused } = this;
    const head = this.waiters.head;
    // Whoever contended may have left, and another kind of lease be wanted by now.
    if (isSafe && head?.settings.leaseMs === kept.settings.leaseMs) {
      this.context.telemetry.permits(head.settings, kept.hold.permits);
      this.#serve(hold, false);
      if (kept.isReadLock) this.#open = hold;
      // All who waited with it begin now, or contend for the next permit.
      this.advance();
      // Where the key was wanted by others, somebody may wait for it alone already: the store is asked before a newcomer begins.
      if (isRefused) kept.resetHandoverWindow(-Infinity);
      return;
    }
    this.#forget(hold);
    this.reportFailure(this.releaseHold(kept, 0));
  }

  /** Readers begin without a round trip, for a moment. Then the store is asked first, or nobody could ever hold the key alone. */
  #letIn(hold: SharedHold): void {
    const { monitor: kept } = hold;
    for (let { head } = this.waiters; head && kept.canHandOver(head.settings); { head } = this.waiters)
      this.#serve(hold, true);
    const next = this.waiters.head;
    if (!next || this.#isAsking || hold.isClosed || !kept.isReusableFor(next.settings)) return;
    this.#isAsking = true;
    const askedAt = this.context.clock.mono();
    const answered = (admits: boolean): void => {
      this.#isAsking = false;
      if (admits) kept.resetHandoverWindow(askedAt);
      else hold.isClosed = true;
      this.advance();
    };
    // If the store fails, whoever contends for a hold is told what is wrong.
    this.context.client.admitsReaders(this.storeKey, kept.hold).then(answered, () => answered(false));
  }

  #serve(hold: SharedHold, handedOver: boolean): void {
    const turn = this.waiters.dequeue();
    if (!turn) return;
    const lease = new HeldLease(this.context, turn, hold.monitor, hold);
    hold.leases.add(lease);
    this.context.telemetry.granted(turn.settings.label, lease.token, turn.since, handedOver);
    turn.resolve(lease);
  }

  #forget(hold: SharedHold): void {
    this.#holds.delete(hold);
    if (this.#open === hold) this.#open = undefined;
  }
}
