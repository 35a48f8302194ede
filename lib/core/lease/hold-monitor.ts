import type { Hold, HoldWatcher } from '../contract/backend.js';
import type { TimerQueue } from '../util/timer-queue.js';
import type { ClockTimer } from '../util/clock.js';
import { driftMs, marginMs, renewEveryMs, renewTimeoutMs } from '../contract/deadline.js';
import type { LostReason } from '../contract/errors.js';
import { type ConfirmedGrant, hasHalfLeft, getHoldLengthMs } from './grant.js';
import type { Settings } from '../contract/options.js';
import type { BackendClient } from '../backend/backend-client.js';
import { exponentialDelay } from '../util/retry.js';

/** Renewals fall on a grid, so that a store can do many in one call: of 5 ms, or of this part of a long lease. */
const SHORTEST_GRID_MS = 5;
const GRID_PART = 1 / 250;

export type LeaseState = 'held' | 'suspect' | 'lost' | 'released';

/** Both clocks at the moment a request was sent. */
export interface ClockReading {
  readonly mono: number;
  readonly wall: number;
}

/** What a hold tells its line. */
export interface HoldListener {
  onLost(reason: LostReason): void;
  onSuspect(error: unknown): void;
  /** Reports the failure of background work that no caller awaits. */
  reportFailure(work: Promise<unknown>): void;
}

/**
 * One hold and the truth about it: `held` → `suspect` → `held` or `lost`; `lost` and `released` are final. It renews
 * itself, and is lost at deadline − margin at the latest, before it can end at the store.
 */
export class HoldMonitor implements HoldWatcher {
  state: LeaseState = 'held';
  lostReason: LostReason | undefined;
  /** What put it in doubt last: if it ends by that, its holder is told. */
  suspectCause: unknown;
  /** Tokens handed out so far. */
  usedTokens = 0;
  readonly hold: Hold;
  readonly lengthMs: number;
  #listener: HoldListener | undefined;
  #timer: ClockTimer | undefined;
  #renewedUntil: number;
  #mayLastUntil = -Infinity;
  #stamp: ClockReading;
  /** The bound of the one that is under way. */
  #renewal: ClockTimer | undefined;
  #renewAt: number;
  #failures = 0;
  /** Since then it serves callers without asking the store. */
  #servesSince: number;

  constructor(
    { hold, deadline }: ConfirmedGrant,
    readonly storeKey: string,
    readonly settings: Settings,
    sent: ClockReading,
    now: number,
    private readonly client: BackendClient,
    private readonly clock: TimerQueue,
  ) {
    this.#servesSince = now;
    this.hold = hold;
    this.lengthMs = getHoldLengthMs(hold, settings.leaseMs);
    this.#renewedUntil = deadline;
    this.#stamp = sent;
    // When its lease began: long after the request in a store that queues, and before it, if an earlier one whose answer
    // was lost had been granted.
    this.#renewAt = this.#nextRenewal(deadline - settings.leaseMs + driftMs(settings.leaseMs));
    hold.watch?.(this);
  }

  ended(reason: 'session' | 'taken'): void {
    this.markLost(reason);
  }

  /** A renewal that is under way already does not count: it was sent before the doubt arose. */
  suspected(why: unknown): void {
    if (this.isFinal) return;
    this.#doubt(why);
    this.#renew(this.clock.mono());
  }

  /** From now on it is looked after, and whoever relies on it is told. */
  start(listener: HoldListener): void {
    this.#listener = listener;
    this.#schedule();
    // Its session ended before anybody listened.
    if (this.lostReason) listener.onLost(this.lostReason);
  }

  get #margin(): number {
    return marginMs(this.lengthMs);
  }

  /** A session's moves by itself. */
  get #deadline(): number {
    return this.hold.renew ? this.#renewedUntil : this.hold.deadline;
  }

  /** When holders are told at the latest: `deadline − margin`. */
  get safeUntil(): number {
    return this.#deadline - this.#margin;
  }

  /** Until then the store may keep it for us, also if the last renewal was never answered. */
  get mayBeHeldUntil(): number {
    return Math.max(this.safeUntil, this.#mayLastUntil);
  }

  get remainingMs(): number {
    return Math.max(0, this.safeUntil - this.clock.mono());
  }

  get hasHalfLeft(): boolean {
    return hasHalfLeft(this.#deadline, this.lengthMs, this.clock.mono());
  }

  get isFinal(): boolean {
    return this.state === 'lost' || this.state === 'released';
  }

  /**
   * Whether the hold may be relied on at this very line; the only check that a stopped process cannot outrun. When the
   * wall clock ran ahead of the monotonic one, the machine may have slept: the difference counts until a renewal has
   * been answered.
   */
  isSafe(): boolean {
    if (this.isFinal) return false;
    const now = this.clock.mono();
    if (now >= this.safeUntil) {
      this.markLost('expired');
      return false;
    }
    const slept = this.#slept(now);
    return slept === 0 || now + slept < this.safeUntil;
  }

  /** Asks the backend whether the hold is still valid, and loses it unless the backend confirms that. */
  async verify(): Promise<void> {
    try {
      if ((await this.client.confirm(this.storeKey, this.hold, this.settings.leaseMs)) === false)
        this.markLost('taken');
    } catch (error) {
      this.suspectCause = error;
      this.markLost('expired');
    }
  }

  /** Whether several callers have it at the same time: readers. */
  get isReadLock(): boolean {
    const { mode, permits } = this.settings;
    return mode === 'shared' && permits === Infinity;
  }

  /** Whether the next caller of this process may have it without a round trip. */
  canHandOver(next: Settings): boolean {
    return this.clock.mono() - this.#servesSince < this.settings.handOverMs && this.isReusableFor(next);
  }

  /** The same, if the store is asked first. */
  isReusableFor(next: Settings): boolean {
    const { settings } = this;
    const turns = Math.min(this.hold.count, settings.turns);
    return (
      (this.isReadLock ? turns > 1 : this.usedTokens < turns) &&
      next.leaseMs === settings.leaseMs &&
      next.mode === settings.mode &&
      next.turns > 1 &&
      this.hasHalfLeft &&
      this.isSafe() &&
      this.state === 'held'
    );
  }

  /** The store has been asked, at that time. */
  resetHandoverWindow(at: number): void {
    this.#servesSince = at;
  }

  /** Handed out in order, each larger than the one before. Readers all get the same: there is no order among them. */
  nextToken(): bigint {
    if (!this.isReadLock) return this.hold.first + BigInt(this.usedTokens++);
    this.usedTokens = 1;
    return this.hold.first;
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.isFinal) return;
    const at = this.#renewal ? this.safeUntil : Math.min(this.safeUntil, this.#renewAt);
    const look = (): void => this.#look(this.clock.mono());
    this.#timer = this.clock.at(at, look);
  }

  /** Loses what is over, renews when it is due. */
  #look(now: number): void {
    if (now >= this.safeUntil) this.markLost('expired');
    if (this.isFinal) return;
    this.#slept(now);
    if (!this.#renewal && now >= this.#renewAt) this.#renew(now);
    this.#schedule();
  }

  markLost(reason: LostReason): void {
    if (this.isFinal) return;
    this.lostReason = reason;
    this.#end('lost');
    this.#listener?.onLost(reason);
    if (reason === 'expired') this.#releaseAtDeadline();
  }

  /**
   * The backend may keep an expired hold beyond its deadline: a session can live on, and an unanswered renewal may have been applied.
   * The holder has until the deadline to stop, so the release is never sent earlier.
   */
  #releaseAtDeadline(): void {
    const deadline = this.#deadline;
    const how = { used: this.usedTokens };
    this.#listener?.reportFailure(
      this.client.releaseAt(this.storeKey, this.hold, how, deadline, deadline + this.lengthMs),
    );
  }

  /** The line gives it back; nothing that arrives later changes it any more. */
  markReleased(): void {
    if (!this.isFinal) this.#end('released');
  }

  #end(state: 'lost' | 'released'): void {
    this.state = state;
    this.#timer?.cancel();
    this.#renewal?.cancel();
    // What becomes of it is not why the hold has ended.
    this.#renewal = undefined;
  }

  #slept(now: number): number {
    const ahead = this.clock.wall() - this.#stamp.wall - (now - this.#stamp.mono);
    if (ahead <= this.#margin) return 0;
    if (this.state === 'held') this.suspected(new Error('the wall clock ran ahead: the machine may have slept'));
    return ahead;
  }

  #renew(now: number): void {
    const fallSilent = (): void => this.#failed(new Error('the renewal was not answered in time'));
    const renewal = this.clock.at(now + renewTimeoutMs(this.lengthMs), fallSilent, { afterIo: true });
    const sent = { mono: now, wall: this.clock.wall() };
    this.#renewal?.cancel();
    this.#renewal = renewal;
    this.#schedule();
    this.#mayLastUntil = now + this.settings.leaseMs;
    this.client.renew(this.storeKey, this.hold, this.settings.leaseMs).then(
      (deadline) => this.#answered(deadline, sent, renewal),
      (error: unknown) => {
        if (this.#renewal === renewal) this.#failed(error);
      },
    );
  }

  #answered(deadline: number | false, sent: ClockReading, renewal: ClockTimer): void {
    if (this.isFinal) return;
    if (deadline === false) {
      this.markLost('taken');
      return;
    }
    renewal.cancel();
    if (this.#renewal === renewal) this.#renewal = undefined;
    this.#renewedUntil = Math.max(this.#renewedUntil, deadline);
    if (sent.mono >= this.#stamp.mono) this.#stamp = sent;
    this.#renewAt = Math.max(this.#renewAt, this.#nextRenewal(sent.mono));
    this.#failures = 0;
    // One that was sent later is under way: it was sent because of a doubt that this answer cannot end.
    if (!this.#renewal) {
      this.state = 'held';
      this.suspectCause = undefined;
    }
    this.#schedule();
  }

  /** A session needs none; its hold is verified only when the machine may have slept. */
  #nextRenewal(sent: number): number {
    if (!this.hold.renew) return Infinity;
    const { leaseMs } = this.settings;
    const grid = Math.max(SHORTEST_GRID_MS, leaseMs * GRID_PART);
    return Math.ceil((sent + renewEveryMs(leaseMs)) / grid) * grid;
  }

  #failed(error: unknown): void {
    this.#renewal?.cancel();
    this.#renewal = undefined;
    // 1/30, 1/15, 2/15 … of the lease: several tries fit before the deadline, without a storm on a sick store.
    const firstMs = this.lengthMs / 30;
    this.#renewAt = this.clock.mono() + exponentialDelay(this.#failures++, firstMs, 8 * firstMs);
    this.#doubt(error);
    this.#schedule();
  }

  #doubt(error: unknown): void {
    this.suspectCause = error;
    if (this.state !== 'held') return;
    this.state = 'suspect';
    this.#listener?.onSuspect(error);
  }
}
