import type { LockMode } from '../contract/backend.js';
import type { LockerContext } from './context.js';
import { detached } from './current-lease.js';
import { type HolderHere, LockLostError, type LockShutdownError, type LostReason } from '../contract/errors.js';
import type { HoldMonitor } from './hold-monitor.js';
import type { LeaseState, ReleaseResult } from './lease.js';
import { BaseLease } from './base-lease.js';
import type { ClockTimer } from '../util/clock.js';
import type { Waiter } from './waiter-list.js';

/** What a lease asks of its line when it ends. */
export interface LeaseIssuer {
  /** Passes the hold on, or gives it back and keeps the key away from everybody for `keepMs`. */
  endTurn(keepMs: number, lease: HeldLease): Promise<ReleaseResult>;
}

/** The lease of one turn. Final by itself: what happens to it later never reaches the turns after it. */
export class HeldLease extends BaseLease {
  readonly token: bigint;
  readonly #kept: HoldMonitor;
  readonly #home: LeaseIssuer;
  readonly #since: number;
  readonly #byHand: boolean;
  readonly #maxHoldTimer: ClockTimer | undefined;
  lostReason: LostReason | undefined;
  #controller: AbortController | undefined;
  #isSignalUsed = false;

  constructor(context: LockerContext, turn: Waiter<HeldLease>, kept: HoldMonitor, home: LeaseIssuer) {
    super(context, turn.key, turn.settings);
    this.#kept = kept;
    this.#home = home;
    this.#byHand = turn.isManual;
    this.token = kept.nextToken();
    this.#since = context.clock.mono();
    context.counts.held++;
    if (this.settings.maxHoldMs < Infinity) {
      this.#maxHoldTimer = context.clock.at(this.#since + this.settings.maxHoldMs, () => this.revoke('maxHold'));
    }
  }

  get storeKey(): string {
    return this.#kept.storeKey;
  }

  get mode(): LockMode {
    return this.settings.mode;
  }

  get isReadLock(): boolean {
    return this.#kept.isReadLock;
  }

  get state(): LeaseState {
    if (this.lostReason) return 'lost';
    return this.ended ? 'released' : this.#kept.state;
  }

  get remainingMs(): number {
    return this.isLive ? this.#kept.remainingMs : 0;
  }

  get lengthMs(): number {
    return this.#kept.lengthMs;
  }

  get isStale(): boolean {
    return this.ended || !this.#kept.hasHalfLeft;
  }

  get signal(): AbortSignal {
    this.#isSignalUsed = true;
    if (!this.#controller) {
      // Made when first asked for: most work never looks at it, and every turn would pay.
      this.#controller = new AbortController();
      if (this.lostReason) this.#controller.abort(this.#lostError(this.lostReason));
    }
    return this.#controller.signal;
  }

  assertHeld(): void {
    if (this.state === 'released') throw this.createReleasedError();
    // Not safe and not lost: the machine may have slept, and the store has not answered yet.
    if (this.ended || !this.#kept.isSafe()) throw this.#lostError(this.lostReason ?? 'expired');
  }

  /** For a caller who has waited for it since then; nothing if it was granted later. */
  describeIfHeldSince(since: number): HolderHere | undefined {
    if (this.#since > since) return undefined;
    return { heldMs: this.context.clock.mono() - this.#since, byHand: this.#byHand };
  }

  /** The hold is gone; the line has moved on. */
  markLost(reason: LostReason): void {
    if (this.ended) return;
    this.#over();
    this.lostReason = reason;
    this.context.telemetry.lost(this.settings.label, this.token, reason);
    const error = this.#lostError(reason);
    this.rejectReentrantWaiters(error);
    // Whoever's timer it was: the handlers are not part of that one's work.
    detached(() => this.#controller?.abort(error));
  }

  /** Takes the lease away from its holder, although the hold itself is fine. */
  revoke(reason: LostReason): void {
    if (this.ended) return;
    this.markLost(reason);
    this.#home.endTurn(0, this).catch((error: unknown) => this.reportError(error));
  }

  /** The holder is to end its work soon; until then the lease stays its own. */
  requestStop(error: LockShutdownError): void {
    const controller = (this.#controller ??= new AbortController());
    detached(() => controller.abort(error));
  }

  /** Whether its holder may have heard that it is to end. */
  get isSignalUsed(): boolean {
    return this.#isSignalUsed;
  }

  /** Whether work may begin with it at this very line. */
  get isSafe(): boolean {
    return !this.ended && this.#kept.isSafe();
  }

  detectLoss(): LostReason | undefined {
    if (!this.ended) this.#kept.isSafe();
    return this.lostReason;
  }

  verify(): Promise<void> | undefined {
    return this.isSafe || this.ended ? undefined : this.#kept.verify();
  }

  protected end(): Promise<ReleaseResult> {
    const reason = this.lostReason;
    if (reason) return Promise.resolve({ released: false, reason });
    this.#over();
    this.context.telemetry.released(this.settings.label, this.token, this.#since);
    const { minHoldMs } = this.settings;
    const isKept = minHoldMs > 0 && !this.isUnused;
    return this.#home.endTurn(isKept ? this.#since + minHoldMs - this.context.clock.mono() : 0, this);
  }

  #over(): void {
    this.ended = true;
    this.context.counts.held--;
    this.#maxHoldTimer?.cancel();
  }

  #lostError(reason: LostReason): LockLostError {
    const cause = reason === 'expired' || reason === 'session' ? this.#kept.suspectCause : undefined;
    return new LockLostError(reason, { key: this.storeKey, backend: this.backend, cause });
  }
}
