import type { Hold, HoldWatcher } from './backend.js';
import type { AlarmClock } from './alarm-clock.js';
import type { ClockTimer } from './clock.js';
import { driftMs, marginMs, renewEveryMs, renewTimeoutMs } from './deadline.js';
import type { LostReason } from './errors.js';
import type { Settings } from './options.js';
import type { Store } from './store.js';

/** Renewals fall on a grid, so that a store can do many in one call: of 5 ms, or of this part of a long lease. */
const SHORTEST_GRID_MS = 5;
const GRID_PART = 1 / 250;

export type LeaseState = 'held' | 'suspect' | 'lost' | 'released';

/** Both clocks at the moment a request was sent. */
export interface Stamp {
  readonly mono: number;
  readonly wall: number;
}

/** What a hold tells its line. */
export interface HoldListener {
  onLost(reason: LostReason): void;
  onSuspect(error: unknown): void;
}

/**
 * One hold and the truth about it: `held` → `suspect` → `held` or `lost`; `lost` and `released` are final. It renews
 * itself, and is lost at deadline − margin at the latest, before it can end at the store.
 */
export class KeptHold implements HoldWatcher {
  state: LeaseState = 'held';
  lostReason: LostReason | undefined;
  /** What put it in doubt last: if it ends by that, its holder is told. */
  doubt: unknown;
  /** Tokens handed out so far. */
  used = 0;
  #lengthMs: number;
  #listener: HoldListener | undefined;
  #timer: ClockTimer | undefined;
  #renewedUntil: number;
  #mayLastUntil = -Infinity;
  #stamp: Stamp;
  /** The bound of the one that is under way. */
  #renewal: ClockTimer | undefined;
  #renewAt: number;
  #failures = 0;
  #isGivenBack = false;
  /** Since then it serves callers without asking the store. */
  #servesSince: number;

  constructor(
    readonly hold: Hold,
    readonly storeKey: string,
    readonly settings: Settings,
    sent: Stamp,
    now: number,
    private readonly store: Store,
    private readonly clock: AlarmClock,
  ) {
    this.#servesSince = now;
    this.#lengthMs = hold.grantedMs ?? settings.leaseMs;
    this.#renewedUntil = hold.deadline;
    this.#stamp = sent;
    // When its lease began: long after the request in a store that queues, and before it, if an earlier one whose answer
    // was lost had been granted.
    const asked = hold.deadline - settings.leaseMs + driftMs(settings.leaseMs);
    this.#renewAt = this.#lengthMs < settings.leaseMs && hold.renew ? this.#servesSince : this.#nextRenewal(asked);
    hold.watch?.(this);
  }

  ended(reason: 'session' | 'taken'): void {
    this.lose(reason);
  }

  /** A renewal that is under way already does not count: it was sent before the doubt arose. */
  suspected(why: unknown): void {
    if (this.isFinal) return;
    this.#doubt(why);
    this.#renew(this.clock.mono());
  }

  /** From now on it is looked after, and whoever relies on it is told. */
  keepFor(listener: HoldListener): void {
    this.#listener = listener;
    if (this.hold.renewal) this.#renew(this.clock.mono(), this.hold.renewal);
    else this.#schedule();
    // Its session ended before anybody listened.
    if (this.lostReason) listener.onLost(this.lostReason);
  }

  /** What the pace of all that is done for it goes by: a short grant has less time, and a session a length of its own. */
  get #paceMs(): number {
    return this.hold.renew ? Math.min(this.#lengthMs, this.settings.leaseMs) : this.#lengthMs;
  }

  get #margin(): number {
    return marginMs(this.#paceMs);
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
  get endsBy(): number {
    return Math.max(this.safeUntil, this.#mayLastUntil);
  }

  get remainingMs(): number {
    return Math.max(0, this.safeUntil - this.clock.mono());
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
      if (!this.#isLengthening) this.lose('expired');
      return false;
    }
    const slept = this.#slept(now);
    return slept === 0 || now + slept < this.safeUntil;
  }

  /** Whether several callers have it at the same time: readers. */
  get servesMany(): boolean {
    const { mode, permits } = this.settings;
    return mode === 'shared' && permits === Infinity;
  }

  /** Whether the next caller of this process may have it without a round trip. */
  canServe(next: Settings): boolean {
    return this.clock.mono() - this.#servesSince < this.settings.handOverMs && this.couldServe(next);
  }

  /** The same, if the store is asked first. */
  couldServe(next: Settings): boolean {
    const { settings } = this;
    const turns = Math.min(this.hold.count, settings.turns);
    return (
      (this.servesMany ? turns > 1 : this.used < turns) &&
      next.leaseMs === settings.leaseMs &&
      next.mode === settings.mode &&
      next.turns > 1 &&
      this.remainingMs + this.#margin >= this.#lengthMs / 2 &&
      this.isSafe() &&
      this.state === 'held'
    );
  }

  /** The store has been asked, at that time. */
  serveFrom(at: number): void {
    this.#servesSince = at;
  }

  /** Handed out in order, each larger than the one before. Readers all get the same: there is no order among them. */
  nextToken(): bigint {
    if (!this.servesMany) return this.hold.first + BigInt(this.used++);
    this.used = 1;
    return this.hold.first;
  }

  /** Who has computed since a short grant may have a whole lease by now, and has not read it yet. */
  get #isLengthening(): boolean {
    return this.hold.renewal !== undefined && this.#renewal !== undefined && this.#lengthMs < this.settings.leaseMs;
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.isFinal) return;
    const at = this.#renewal ? this.safeUntil : Math.min(this.safeUntil, this.#renewAt);
    const look = (): void => {
      this.#look(this.clock.mono());
    };
    this.#timer = this.clock.at(at, look, { afterReading: this.#isLengthening });
  }

  /** Loses what is over, renews when it is due. */
  #look(now: number): void {
    if (now >= this.safeUntil) this.lose('expired');
    if (this.isFinal) return;
    this.#slept(now);
    if (!this.#renewal && now >= this.#renewAt) this.#renew(now);
    this.#schedule();
  }

  lose(reason: LostReason): void {
    if (this.isFinal) return;
    this.lostReason = reason;
    this.#end('lost');
    this.#listener?.onLost(reason);
    // A lease ends at the store by itself. A session may live on, and what it holds with it.
    if (reason === 'expired' && !this.hold.renew) this.#giveBackOnceStopped();
  }

  /** Whoever lost it has until the deadline to stop; after that others are to have it. */
  #giveBackOnceStopped(): void {
    if (this.#isGivenBack) return;
    this.#isGivenBack = true;
    this.store.giveBack(this.storeKey, this.hold, { used: this.used }, this.#deadline);
  }

  /** The line gives it back; nothing that arrives later changes it any more. */
  finish(): void {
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

  /** @param begun if it is under way already */
  #renew(now: number, begun?: Promise<number | false>): void {
    const fallSilent = (): void => {
      this.#failed(new Error('the renewal was not answered in time'));
    };
    const renewal = this.clock.at(now + renewTimeoutMs(this.#paceMs), fallSilent, { afterReading: true });
    const sent = { mono: now, wall: this.clock.wall() };
    this.#renewal?.cancel();
    this.#renewal = renewal;
    this.#schedule();
    this.#mayLastUntil = now + this.settings.leaseMs;
    (begun ?? this.store.renew(this.storeKey, this.hold, this.settings.leaseMs)).then(
      (deadline) => {
        this.#answered(deadline, sent, renewal);
      },
      (error: unknown) => {
        if (this.#renewal === renewal) this.#failed(error);
      },
    );
  }

  #answered(deadline: number | false, sent: Stamp, renewal: ClockTimer): void {
    if (this.isFinal) {
      // Lost already, and now it lives on at the store: nobody here will ever use it.
      if (this.state === 'lost' && deadline !== false) this.#giveBackOnceStopped();
      return;
    }
    if (deadline === false) {
      this.lose('taken');
      return;
    }
    renewal.cancel();
    if (this.#renewal === renewal) this.#renewal = undefined;
    this.#renewedUntil = Math.max(this.#renewedUntil, deadline);
    if (this.hold.renew) this.#lengthMs = this.settings.leaseMs;
    if (sent.mono >= this.#stamp.mono) this.#stamp = sent;
    this.#renewAt = Math.max(this.#renewAt, this.#nextRenewal(sent.mono));
    this.#failures = 0;
    // One that was sent later is under way: it was sent because of a doubt that this answer cannot end.
    if (!this.#renewal) {
      this.state = 'held';
      this.doubt = undefined;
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
    this.#renewAt = this.clock.mono() + (this.#paceMs / 30) * 2 ** Math.min(this.#failures++, 3);
    this.#doubt(error);
    this.#schedule();
  }

  #doubt(error: unknown): void {
    this.doubt = error;
    if (this.state !== 'held') return;
    this.state = 'suspect';
    this.#listener?.onSuspect(error);
  }
}
