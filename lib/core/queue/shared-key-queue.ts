import type { LostReason } from '../contract/errors.js';
import { HeldLease } from '../lease/held-lease.js';
import type { HoldMonitor } from '../lease/hold-monitor.js';
import type { ReleaseResult } from '../lease/lease.js';
import { KeyQueue, RELEASED } from './key-queue.js';
import { SharedHold } from './shared-hold.js';

/**
 * The local queue for a shared lock: the read side of a read-write lock, or a semaphore.
 *
 * Read lock: local readers share one hold, so the backend sees processes instead of individual callers. The last reader
 * to finish releases the hold. New readers join without a request for `handOver.time`. After that, the queue first asks
 * the backend whether a writer is waiting. If so, the hold is closed and new readers acquire a new hold behind the
 * writer, which prevents writer starvation.
 *
 * Semaphore: each permit is a separate hold that serves one caller at a time, with local handover as for an exclusive
 * lock. The queue acquires permits one at a time, and never holds more than `permits` of them.
 */
export class SharedKeyQueue extends KeyQueue {
  readonly #holds = new Set<SharedHold>();
  /** The newest read hold, which new readers try to join. */
  #joinableHold: SharedHold | undefined;
  /** Whether the queue is asking the backend if more readers may join. */
  #isCheckingForWriters = false;

  get leases(): HeldLease[] {
    return [...this.#holds].flatMap(({ leases }) => [...leases]);
  }

  override onBusy(): void {
    super.onBusy();
    this.waiters.rejectTryOnce();
  }

  endTurn(hold: SharedHold, lease: HeldLease, keepMs: number): Promise<ReleaseResult> {
    // Readers do not wait for each other.
    if (!hold.monitor.isReadLock) this.waiters.rejectOverdue();
    const { monitor, leases } = hold;
    const now = this.context.clock.mono();
    hold.keepUntil = Math.max(hold.keepUntil, now + keepMs);
    leases.delete(lease);
    if (leases.size > 0) return RELEASED;
    const next = this.waiters.head;

    if (next && hold.keepUntil <= now && monitor.canHandOver(next.settings)) {
      this.#grantLease(hold, true);
      this.advance();
      return RELEASED;
    }

    this.#removeHold(hold);
    return this.releaseHold(monitor, Math.max(0, hold.keepUntil - now), lease);
  }

  onHoldLost(hold: SharedHold, reason: LostReason): void {
    this.#removeHold(hold);
    for (const lease of [...hold.leases]) lease.onHoldLost(reason);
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
    return this.isFull || (this.hasSeenBusy && this.waiters.head !== undefined);
  }

  protected get isFull(): boolean {
    const [hold] = this.#holds;
    return hold !== undefined && this.#holds.size >= hold.monitor.settings.permits;
  }

  protected get needsNoHold(): boolean {
    return this.#isCheckingForWriters || this.isFull;
  }

  protected get hasNoHolds(): boolean {
    return this.#holds.size === 0;
  }

  protected override advance(): void {
    if (this.#joinableHold) this.#admitReaders(this.#joinableHold);
    if (this.isFull) this.waiters.rejectTryOnce(true);
    super.advance();
  }

  protected onGranted(monitor: HoldMonitor, wasContended: boolean): void {
    const hold = new SharedHold(monitor, this);
    this.#holds.add(hold);
    monitor.start(hold);
    // The machine may have slept since the grant. No callback may start on a hold that might have expired.
    const isSafe = monitor.isSafe();
    if (monitor.isFinal) return;
    const head = this.waiters.head;

    // The waiter that the hold was requested for may have left, and the next one may need a different lease length.
    if (isSafe && head?.settings.leaseMs === monitor.settings.leaseMs) {
      this.context.telemetry.permits(head.settings, monitor.hold.permits);
      this.#grantLease(hold, false);
      if (monitor.isReadLock) this.#joinableHold = hold;
      // Admit the other waiting readers, or start acquiring the next permit.
      this.advance();
      // The key was contended, so a writer may already be waiting. Ask the backend before admitting any later reader.
      if (wasContended) monitor.resetHandoverWindow(-Infinity);
      return;
    }

    this.#removeHold(hold);
    this.reportFailure(this.releaseHold(monitor, 0));
  }

  /**
   * Admits waiting readers to `hold`. Once `handOver.time` has passed, asks the backend first, so that readers cannot
   * starve a writer.
   */
  #admitReaders(hold: SharedHold): void {
    const { monitor } = hold;
    for (let { head } = this.waiters; head && hold.admits(head); { head } = this.waiters) this.#grantLease(hold, true);
    const next = this.waiters.head;
    if (!next || this.#isCheckingForWriters || hold.isClosed || !monitor.isReusableFor(next.settings)) return;
    this.#isCheckingForWriters = true;
    const { clock, client } = this.context;
    const sentAt = clock.mono();
    this.waiters.requests.recordRequest(sentAt);

    const endCheck = (admits: boolean): void => {
      this.#isCheckingForWriters = false;
      if (admits) hold.confirmNoWriters(sentAt);
      else hold.isClosed = true;
      this.advance();
    };

    // If the check fails, close the hold. The acquire loop then reports any persistent backend error to the waiters.
    client.admitsReaders(this.storeKey, monitor.hold).then(
      (admits) => {
        this.waiters.requests.recordReply(clock.mono());
        endCheck(admits);
      },
      (error: unknown) => {
        this.waiters.requests.recordFailure(error);
        endCheck(false);
      },
    );
  }

  #grantLease(hold: SharedHold, handedOver: boolean): void {
    const waiter = this.waiters.dequeue();
    if (!waiter) return;
    const lease = new HeldLease(this.context, waiter, hold.monitor, hold);
    hold.leases.add(lease);
    this.context.telemetry.granted(waiter.settings.label, lease.token, waiter.since, handedOver);
    waiter.resolve(lease);
    if (handedOver) this.onHandedOver();
  }

  #removeHold(hold: SharedHold): void {
    this.#holds.delete(hold);
    if (this.#joinableHold === hold) this.#joinableHold = undefined;
  }
}
