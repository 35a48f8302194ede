import { randomUUID } from 'node:crypto';
import type { ReleaseRequest } from '../contract/backend.js';
import { AcquireLoop, type AcquireLoopListener } from './acquire-loop.js';
import type { LockerContext } from '../lease/context.js';
import type { LockError, LostReason } from '../contract/errors.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { HoldMonitor } from '../lease/hold-monitor.js';
import type { ReleaseResult } from '../lease/lease.js';
import type { Settings } from '../contract/options.js';
import { WaiterList } from '../lease/waiter-list.js';

/** One for all: a promise per hand-over would be the most expensive part of it. */
export const RELEASED: Promise<ReleaseResult> = Promise.resolve({ released: true });

/**
 * All callers of this process who want one key in the same way. The line owns the entry in the store, not its first caller: one
 * contender for all of them, and a hold that passes from turn to turn.
 */
export abstract class KeyQueue implements AcquireLoopListener {
  protected readonly waiters: WaiterList<HeldLease>;
  #contention: AcquireLoop<HeldLease> | undefined;
  /** Releases under way. */
  #givingBack = 0;
  /** The store has refused the present contender, or has given it a place behind others. */
  #isRefused = false;
  /** Who may have a place in the store's queue already, before there is a contender. */
  #placed: string | undefined;

  constructor(
    protected readonly context: LockerContext,
    protected readonly storeKey: string,
    private readonly onIdle: () => void,
  ) {
    // The contender looks again: its head has changed, or nobody is left to contend for.
    this.waiters = new WaiterList(
      context,
      storeKey,
      () => this.#contention?.wake(),
      (since) => this.localHolder?.describeIfHeldSince(since),
    );
  }

  /** @throws LockBusyError, LockTimeoutError, LockAbortedError, LockQuotaError, LockBackendError, LockShutdownError */
  enqueue(key: string, settings: Settings, byHand: boolean): Promise<HeldLease> {
    // Busy means busy: no call to the store, and nobody is overtaken.
    if (settings.waitMs === 0 && this.isKnownBusy) return Promise.reject(this.#busy(settings));
    try {
      return this.waiters.enqueue(key, settings, byHand).promise;
    } finally {
      // Also when it was refused: a line of nobody must not remain.
      this.advance();
    }
  }

  /** Sends all waiting callers away. */
  rejectWaiters(error: LockError): void {
    this.waiters.rejectAll(error);
    this.#contention?.wake();
  }

  /** Nobody waits longer than until `until`. */
  capWaits(until: number): void {
    this.waiters.capWaits(until);
    this.#contention?.wake();
  }

  onBusy(): void {
    this.#isRefused = true;
  }

  onLoopEnded(kept: HoldMonitor | undefined): void {
    this.#contention = undefined;
    if (kept) this.onGranted(kept);
    else this.advance();
  }

  onLoopFailed(error: unknown): void {
    this.#contention = undefined;
    this.waiters.rejectAll(error);
    this.advance();
  }

  /** Takes the key from all who hold it. */
  abstract revoke(reason: LostReason): void;

  /** The lease that keeps the callers of this line waiting, if it is one of its own. */
  protected abstract get localHolder(): HeldLease | undefined;
  /** Whether who does not want to wait need not ask the store. */
  protected abstract get isKnownBusy(): boolean;
  /** Whether it holds the key, and wants no other hold beside that. */
  protected abstract get needsNoHold(): boolean;
  /** Whether nothing is left to do for it. */
  protected abstract get hasNoHolds(): boolean;
  protected abstract onGranted(kept: HoldMonitor): void;

  protected get hasSeenBusy(): boolean {
    return this.#isRefused;
  }

  protected advance(): void {
    if (this.#contention !== undefined || this.needsNoHold) return;
    if (this.#givingBack > 0 && !(this.context.waitStrategy.overlapsRelease && this.waiters.head)) return;
    const placed = this.#placed;
    this.#placed = undefined;
    if (!this.waiters.head) {
      if (placed) this.reportFailure(this.context.client.cancelQueueEntry(this.storeKey, placed));
      if (this.hasNoHolds) this.onIdle();
      return;
    }
    const now = this.context.clock.mono();
    this.#contention = new AcquireLoop(this.context, this.storeKey, this.waiters, this, now, placed);
    this.#isRefused = false;
    this.#contention.attempt(now);
  }

  /** Not `async`: every lock passes here, and each promise costs time. */
  protected releaseHold(kept: HoldMonitor, keepMs: number): Promise<ReleaseResult> {
    if (kept.lostReason) return Promise.resolve({ released: false, reason: kept.lostReason });
    this.#givingBack++;
    kept.markReleased();
    const { client: store, clock } = this.context;
    const { hold, usedTokens: used } = kept;
    const keptUntil = keepMs > 0 ? clock.mono() + keepMs : -Infinity;
    if (keepMs <= 0 && kept.settings.mode === 'exclusive') this.#placed ??= this.#nextOwner();
    const how = { used, keepMs, again: this.#placed };
    return new Promise((resolve, reject) => {
      store.releaseWithHandlers(this.storeKey, hold, how, {
        resolve: (wasHeld) => {
          this.#gaveBack();
          resolve(wasHeld ? { released: true } : { released: false, reason: 'taken' });
        },
        reject: (error) => {
          const later = (): ReleaseRequest => ({ used, keepMs: Math.max(0, keptUntil - clock.mono()) });
          this.reportFailure(store.retryRelease(this.storeKey, hold, later, kept.mayBeHeldUntil));
          this.#gaveBack();
          reject(error);
        },
      });
      this.advance();
    });
  }

  /** If callers remain and the backend keeps queue entries, the release also enqueues the owner of the next request. */
  #nextOwner(): string | undefined {
    const next = this.waiters.head;
    const isQueued = next?.triesOnce === false && this.context.waitStrategy.keepsQueueEntry(next.settings.leaseMs);
    return isQueued ? randomUUID() : undefined;
  }

  #gaveBack(): void {
    this.#givingBack--;
    this.advance();
  }

  /** For what happens when no caller is there to be told. */
  reportFailure(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.context.telemetry.backgroundError('', error));
  }

  #busy(settings: Settings): LockError {
    const { telemetry, clock } = this.context;
    const error = this.waiters.createBusyError(settings, clock.mono(), { busy: true });
    telemetry.refused(settings, error, clock.mono());
    return error;
  }
}
