import { randomUUID } from 'node:crypto';
import type { ReleaseRequest } from '../contract/backend.js';
import { Contention, type ContentionListener } from './contention.js';
import type { LockerContext } from '../lease/context.js';
import type { LockError, LostReason } from '../contract/errors.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { KeptHold } from '../lease/kept-hold.js';
import type { ReleaseResult } from '../lease/lease.js';
import type { Settings } from '../contract/options.js';
import { WaitingRoom } from '../lease/waiting-room.js';

/** One for all: a promise per hand-over would be the most expensive part of it. */
export const RELEASED: Promise<ReleaseResult> = Promise.resolve({ released: true });

/**
 * All callers of this process who want one key in the same way. The line owns the entry in the store, not its first caller: one
 * contender for all of them, and a hold that passes from turn to turn.
 */
export abstract class Line implements ContentionListener {
  protected readonly room: WaitingRoom<HeldLease>;
  #contention: Contention<HeldLease> | undefined;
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
    this.room = new WaitingRoom(
      context,
      storeKey,
      () => this.#contention?.nudge(),
      (since) => this.present?.heldSince(since),
    );
  }

  /** @throws LockBusyError, LockTimeoutError, LockAbortedError, LockQuotaError, LockBackendError, LockShutdownError */
  enter(key: string, settings: Settings, byHand: boolean): Promise<HeldLease> {
    // Busy means busy: no call to the store, and nobody is overtaken.
    if (settings.waitMs === 0 && this.isTaken) return Promise.reject(this.#busy(settings));
    try {
      return this.room.enter(key, settings, byHand).promise;
    } finally {
      // Also when it was refused: a line of nobody must not remain.
      this.advance();
    }
  }

  /** Sends all waiting callers away. */
  dismiss(error: LockError): void {
    this.room.dismiss(error);
    this.#contention?.nudge();
  }

  /** Nobody waits longer than until `until`. */
  cap(until: number): void {
    this.room.cap(until);
    this.#contention?.nudge();
  }

  refused(): void {
    this.#isRefused = true;
  }

  contended(kept: KeptHold | undefined): void {
    this.#contention = undefined;
    if (kept) this.won(kept);
    else this.advance();
  }

  failed(error: unknown): void {
    this.#contention = undefined;
    this.room.dismiss(error);
    this.advance();
  }

  /** Takes the key from all who hold it. */
  abstract revoke(reason: LostReason): void;

  /** The lease that keeps the callers of this line waiting, if it is one of its own. */
  protected abstract get present(): HeldLease | undefined;
  /** Whether who does not want to wait need not ask the store. */
  protected abstract get isTaken(): boolean;
  /** Whether it holds the key, and wants no other hold beside that. */
  protected abstract get isServed(): boolean;
  /** Whether nothing is left to do for it. */
  protected abstract get isEmpty(): boolean;
  protected abstract won(kept: KeptHold): void;

  protected get isRefused(): boolean {
    return this.#isRefused;
  }

  protected advance(): void {
    if (this.#contention !== undefined || this.isServed) return;
    if (this.#givingBack > 0 && !(this.context.waitStrategy.overlapsRelease && this.room.head)) return;
    const placed = this.#placed;
    this.#placed = undefined;
    if (!this.room.head) {
      if (placed) this.report(this.context.store.leavePlace(this.storeKey, placed));
      if (this.isEmpty) this.onIdle();
      return;
    }
    const now = this.context.clock.mono();
    this.#contention = new Contention(this.context, this.storeKey, this.room, this, now, placed);
    this.#isRefused = false;
    this.#contention.attempt(now);
  }

  /** Not `async`: every lock passes here, and each promise costs time. */
  protected giveBack(kept: KeptHold, keepMs: number): Promise<ReleaseResult> {
    if (kept.lostReason) return Promise.resolve({ released: false, reason: kept.lostReason });
    this.#givingBack++;
    kept.finish();
    const { store, clock } = this.context;
    const { hold, used } = kept;
    const keptUntil = keepMs > 0 ? clock.mono() + keepMs : -Infinity;
    if (keepMs <= 0 && kept.settings.mode === 'exclusive') this.#placed ??= this.#nextOwner();
    const how = { used, keepMs, again: this.#placed };
    return new Promise((resolve, reject) => {
      store.releaseAndTell(this.storeKey, hold, how, {
        resolve: (wasHeld) => {
          this.#gaveBack();
          resolve(wasHeld ? { released: true } : { released: false, reason: 'taken' });
        },
        reject: (error) => {
          const later = (): ReleaseRequest => ({ used, keepMs: Math.max(0, keptUntil - clock.mono()) });
          this.report(store.releaseLater(this.storeKey, hold, later, kept.endsBy));
          this.#gaveBack();
          reject(error);
        },
      });
      this.advance();
    });
  }

  /** If callers remain and the backend keeps queue entries, the release also enqueues the owner of the next request. */
  #nextOwner(): string | undefined {
    const next = this.room.head;
    const isQueued = next?.triesOnce === false && this.context.waitStrategy.keepsPlace(next.settings.leaseMs);
    return isQueued ? randomUUID() : undefined;
  }

  #gaveBack(): void {
    this.#givingBack--;
    this.advance();
  }

  /** For what happens when no caller is there to be told. */
  report(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.context.telemetry.trouble('', error));
  }

  #busy(settings: Settings): LockError {
    const { telemetry, clock } = this.context;
    const error = this.room.busyError(settings, clock.mono(), { busy: true });
    telemetry.refused(settings, error, clock.mono());
    return error;
  }
}
