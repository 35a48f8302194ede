import type { HoldWatcher, ReleaseRequest } from '../../../core/contract/backend.js';
import type { ClockReading } from '../../../core/lease/hold-monitor.js';
import { systemClock } from '../../../core/time/clock.js';
import type { KeyNames } from '../protocol/key-names.js';
import type { LockValue } from '../protocol/lock-value.js';
import type { LockOperations } from '../protocol/lock.operations.js';
import { type RestartRecovery, SHORT_PAUSE_MS, type TrackedLock } from './restart-recovery.js';
import { getAgeMs, readClocks, type ServerPeriod } from './server-period.js';

/** Longer than the time between two renewals of the default lease, which therefore needs no check. */
const CHECK_AFTER_MS = 5_000;

/**
 * One lock on one server. A renewal restores it if a new server has lost it, under the rules in `restart-recovery.ts`.
 *
 * A renewal that finds the lock needs no further evidence. But once the lock was missing, only a restore that is answered in
 * time counts, because a later renewal could find what a delayed restore has written.
 */
export class RestorableLock implements TrackedLock {
  /** When a reply first showed that the server of `#period` has the lock, in monotonic ms. */
  #storedAt = systemClock.mono();
  #checkedAt = -Infinity;
  /** The period of the server that last had the lock, and when the request that showed it was sent. */
  #period: ServerPeriod;
  #confirmedAt: ClockReading;
  #watcher: HoldWatcher | undefined;
  #renewalsInFlight = 0;
  #isMissing = false;
  #restoring: Promise<number | false> | undefined;
  #isEnded = false;

  /** @param sentAt when the granting request was sent, in monotonic ms */
  constructor(
    private readonly names: KeyNames,
    private readonly value: LockValue,
    sentAt: number,
    private readonly operations: LockOperations,
    private readonly recovery: RestartRecovery,
  ) {
    this.#period = recovery.period;
    this.#confirmedAt = { mono: sentAt, wall: systemClock.wall() - (this.#storedAt - sentAt) };
  }

  /** Without a watcher, nothing tells whether the lease is still valid. */
  get isActive(): boolean {
    return !this.#isEnded && this.#watcher?.isActive?.() === true;
  }

  watch(watcher: HoldWatcher): void {
    this.#watcher = watcher;
    this.recovery.track(this);
  }

  needsPing(ms: number): boolean {
    return this.#period === this.recovery.period && getAgeMs(this.#lastContact) > ms;
  }

  checkIfDue(): void {
    const now = systemClock.mono();
    const isDue = now - Math.max(this.#confirmedAt.mono, this.#checkedAt) > CHECK_AFTER_MS;
    if (!isDue || this.#period !== this.recovery.period) return;

    // No second check starts before this one has ended. One that fails is repeated.
    this.#checkedAt = Infinity;
    const onSettled = (): void => void (this.#checkedAt = now);
    this.#renewIfMissing().then(onSettled, onSettled);
  }

  renewIfUnconfirmed(cause: Error): void {
    if (this.#period === this.recovery.period || this.#renewalsInFlight > 0) return;
    this.#watcher?.suspected(cause);
  }

  /** @returns the monotonic time just before the request was sent, or `false` if the lock is no longer held */
  async renew(leaseMs: number): Promise<number | false> {
    this.#renewalsInFlight++;

    try {
      const sentAt = await this.#renewOrRestore(leaseMs);
      if (sentAt === false) this.forget();
      return sentAt;
    } finally {
      this.#renewalsInFlight--;
    }
  }

  release(request: ReleaseRequest): Promise<boolean> {
    this.forget();
    const send = (): Promise<boolean> => this.operations.release(this.names, this.value.text, request);
    // A release that overtook the restore would leave the lock behind.
    return this.#restoring ? this.#restoring.then(send, send) : send();
  }

  /** Prevents any further restore. */
  forget(): void {
    this.#isEnded = true;
    this.recovery.untrack(this);
  }

  get #lastContact(): ClockReading {
    const pingedAt = this.#period.lastPing?.sentAt;
    return pingedAt && pingedAt.mono > this.#confirmedAt.mono ? pingedAt : this.#confirmedAt;
  }

  /** A replica that lacks the lock may have taken over unseen, and the pause for it was short. */
  get #restoreWithinMs(): number {
    const { lastPing, restoreWithinMs } = this.#period;
    const hadNoReplica = lastPing && lastPing.sentAt.mono > this.#storedAt && !lastPing.hasFoundReplicas;
    return hadNoReplica ? restoreWithinMs : Math.min(restoreWithinMs, SHORT_PAUSE_MS);
  }

  /** The renewal ends the lease, unless the server was replaced. */
  async #renewIfMissing(): Promise<void> {
    const holds = await this.operations.inspect(this.names);
    const isStored = holds.some(({ token }) => token === this.value.first);
    if (!isStored && this.isActive) this.#watcher?.suspected(new Error('Redis no longer has the lock.'));
  }

  async #renewOrRestore(leaseMs: number): Promise<number | false> {
    if (this.#isMissing) return await this.#joinRestore(leaseMs);

    const confirmedPeriod = this.#period;
    const { period } = this.recovery;
    const startedAt = readClocks();
    const sentAt = await this.operations.renew(this.names, this.value.text, leaseMs);
    if (sentAt !== false) return this.#acceptRenewal(period, startedAt, sentAt, leaseMs);

    await this.recovery.identify(this.names.key);
    // The lock has expired or was deleted.
    if (confirmedPeriod === this.recovery.period) return false;
    // A concurrent renewal has restored the lock since.
    if (confirmedPeriod !== this.#period) return await this.#renewOrRestore(leaseMs);

    this.#isMissing = true;
    return await this.#joinRestore(leaseMs);
  }

  #acceptRenewal(
    period: ServerPeriod,
    startedAt: ClockReading,
    sentAt: number,
    leaseMs: number,
  ): number | Promise<number | false> {
    if (this.#isMissing) return this.#joinRestore(leaseMs);
    if (startedAt.mono > this.#confirmedAt.mono) this.#confirm(period, startedAt);
    return sentAt;
  }

  #joinRestore(leaseMs: number): Promise<number | false> {
    return (this.#restoring ??= this.#restore(leaseMs).finally(() => (this.#restoring = undefined)));
  }

  async #restore(leaseMs: number): Promise<number | false> {
    const { period } = this.recovery;
    const startedAt = readClocks();
    const contact = this.#lastContact;
    const isInTime = (): boolean => getAgeMs(contact) < this.#restoreWithinMs;

    if (this.isActive && isInTime()) {
      const unusedForMs = Math.max(getAgeMs(contact), startedAt.mono - this.#period.successorsGrantSince);
      const sentAt = await this.operations.restore(this.names, this.value.text, leaseMs, unusedForMs);

      if (sentAt !== false && isInTime()) {
        this.#isMissing = false;
        this.#confirm(period, startedAt);
        return sentAt;
      }
    }

    // A late or unanswered restore may have written the lock. If this release fails too, the lock expires.
    const request = { used: this.value.count };
    if (!this.#isEnded) this.operations.release(this.names, this.value.text, request).catch(() => undefined);
    return false;
  }

  #confirm(period: ServerPeriod, at: ClockReading): void {
    if (period !== this.#period) this.#storedAt = systemClock.mono();
    this.#period = period;
    this.#confirmedAt = at;
  }
}
