import type { HoldWatcher, ReleaseRequest } from '../../../core/contract/backend.js';
import type { ClockReading } from '../../../core/lease/hold-monitor.js';
import { systemClock } from '../../../core/time/clock.js';
import type { KeyNames } from '../protocol/key-names.js';
import type { LockValue } from '../protocol/lock-value.js';
import type { LockOperations } from '../protocol/lock.operations.js';
import { isSharedOwner } from '../protocol/owner.js';
import { LONG_PAUSE_MS, type RestartRecovery, type TrackedLock } from './restart-recovery.js';
import { getAgeMs, readClocks, type ServerPeriod } from './server-period.js';

/**
 * One lock on one server. A renewal restores it if a new server has lost it, under the rules in `restart-recovery.ts`.
 *
 * A renewal that finds the lock needs no further evidence. But once the lock was missing, only a restore that is answered in
 * time counts, because a later renewal could find what a delayed restore has written.
 */
export class RestorableLock implements TrackedLock {
  /** When the reply with the grant arrived, in monotonic ms. */
  readonly #grantedAt = systemClock.mono();
  /** The period of the server that last had the lock, and when the request that showed it was sent. */
  #period: ServerPeriod;
  #confirmedAt: ClockReading;
  #watcher: HoldWatcher | undefined;
  #renewalsInFlight = 0;
  #isMissing = false;
  #restoring: Promise<number | false> | undefined;
  #isEnded = false;

  /** @param grant when the granting request was sent, in monotonic ms, and the lease that it asked for */
  constructor(
    private readonly names: KeyNames,
    private readonly value: LockValue,
    private readonly grant: { readonly sentAt: number; readonly leaseMs: number },
    private readonly operations: LockOperations,
    private readonly recovery: RestartRecovery,
  ) {
    this.#period = recovery.period;
    this.#confirmedAt = { mono: grant.sentAt, wall: systemClock.wall() - (this.#grantedAt - grant.sentAt) };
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
    const isConfirmed = this.#period === this.recovery.period;
    return isConfirmed && this.grant.leaseMs > LONG_PAUSE_MS && getAgeMs(this.#lastContact) > ms;
  }

  renewIfUnconfirmed(): void {
    if (this.#period === this.recovery.period || this.#renewalsInFlight > 0) return;
    this.#watcher?.suspected(new Error('Redis has restarted or failed over.'));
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
    const { lastPing } = this.#period;
    return lastPing && lastPing.mono > this.#confirmedAt.mono ? lastPing : this.#confirmedAt;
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
    const isInTime = (): boolean => getAgeMs(contact) < this.#period.restoreWithinMs;

    if (this.isActive && isInTime()) {
      const evidence = { contactAgeMs: getAgeMs(contact), conflictingToken: this.#getConflictingToken(contact) };
      const sentAt = await this.operations.restore(this.names, this.value.text, leaseMs, evidence);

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

  /** Tokens count microseconds. Up to the last contact, later tokens of a shared lock went to holders beside this one. */
  #getConflictingToken(contact: ClockReading): bigint {
    const sharedForMs = isSharedOwner(this.value.owner) ? Math.max(0, contact.mono - this.#grantedAt) : 0;
    return this.value.first + BigInt(Math.floor(1000 * sharedForMs));
  }

  #confirm(period: ServerPeriod, at: ClockReading): void {
    this.#period = period;
    this.#confirmedAt = at;
  }
}
