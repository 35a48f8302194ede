/*
 * One lock on one server. A renewal restores the lock if a new server has lost it, under the rules in `restart-recovery.ts`.
 *
 * | state       | meaning                                   | a renewal                | on success | on failure |
 * | ----------- | ----------------------------------------- | ------------------------ | ---------- | ---------- |
 * | confirmed   | the current server has confirmed the lock | is sent                  | confirmed  | ended      |
 * | unconfirmed | that server has been replaced             | is sent                  | confirmed  | missing    |
 * | missing     | a new server lacks the lock               | starts a restore at once | confirmed  | ended      |
 * | restoring   | missing, and a restore is in flight       | shares that restore      | confirmed  | ended      |
 * | ended       | released, lost or forgotten               | never sends a restore    | ended      | ended      |
 *
 * "On failure" means that the server replies that it lacks the lock, or refuses the restore. A "period" is the time between
 * two replacements of the server, as this process has seen them.
 *
 * A request that throws changes no state, except that a restoring lock is missing again. Any state becomes ended through
 * `release()` or `forget()`.
 *
 * A renewal that finds the lock needs no further evidence. But once the lock is missing, only a restore that is answered in
 * time counts, because a later renewal could find what a delayed restore has written.
 */

import type { HoldWatcher, ReleaseRequest } from '../../../core/contract/backend.js';
import type { KeyNames } from '../protocol/key-names.js';
import type { LockValue } from '../protocol/lock-value.js';
import type { LockOperations } from '../protocol/lock.operations.js';
import { LockConfirmation } from './lock-confirmation.js';
import { LockWatch, type WatchedLock } from './lock-watch.js';
import type { RestartRecovery } from './restart-recovery.js';
import { getAgeMs, readClocks, type ServerPeriod } from './server-period.js';

/** The monotonic time just before the request was sent, or `false` if the lock is no longer held. */
type RenewalResult = number | false;

export class RestorableLock implements WatchedLock {
  /** Its period tells the states confirmed and unconfirmed apart. */
  #confirmation: LockConfirmation;
  /** Set in the states missing and restoring. It stays set when such a lock ends. */
  #isMissing = false;
  /** The restore in flight. */
  #restoring: Promise<RenewalResult> | undefined;
  #isEnded = false;
  #renewalsInFlight = 0;
  #watch: LockWatch | undefined;

  /** @param sentAt when the granting request was sent, in monotonic ms */
  constructor(
    private readonly names: KeyNames,
    private readonly value: LockValue,
    sentAt: number,
    private readonly operations: LockOperations,
    private readonly recovery: RestartRecovery,
  ) {
    this.#confirmation = LockConfirmation.fromGrant(recovery.period, sentAt);
  }

  /** Without a watcher, nothing tells whether the lease is still valid. */
  get isActive(): boolean {
    return !this.#isEnded && this.#watch?.holder.isActive?.() === true;
  }

  get isRenewing(): boolean {
    return this.#renewalsInFlight > 0;
  }

  get isUnconfirmed(): boolean {
    return this.#confirmation.period !== this.recovery.period;
  }

  get confirmation(): LockConfirmation {
    return this.#confirmation;
  }

  /** Has the recovery watch the lock between its renewals. See `LockWatch`. */
  watch(holder: HoldWatcher): void {
    this.#watch = new LockWatch(this, holder);
    this.recovery.track(this.#watch);
  }

  async isStored(): Promise<boolean> {
    const holds = await this.operations.inspect(this.names);
    return holds.some(({ token }) => token === this.value.first);
  }

  async renew(leaseMs: number): Promise<RenewalResult> {
    this.#renewalsInFlight++;

    try {
      const result = await this.#renewOrRestore(leaseMs);
      if (result === false) this.forget();
      return result;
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

  /** Ends the lock without a release, which prevents any further restore. */
  forget(): void {
    this.#isEnded = true;
    if (this.#watch) this.recovery.untrack(this.#watch);
  }

  #renewOrRestore(leaseMs: number): Promise<RenewalResult> {
    return this.#isMissing ? this.#joinRestore(leaseMs) : this.#sendRenewal(leaseMs);
  }

  async #sendRenewal(leaseMs: number): Promise<RenewalResult> {
    const confirmedPeriod = this.#confirmation.period;
    const { period } = this.recovery;
    const startedAt = readClocks();

    const result = await this.operations.renew(this.names, this.value.text, leaseMs);
    if (result === false) return await this.#handleMissingLock(confirmedPeriod, leaseMs);
    // A concurrent renewal has found the lock missing.
    if (this.#isMissing) return await this.#joinRestore(leaseMs);

    const isLatest = startedAt.mono > this.#confirmation.sentAt.mono;
    if (isLatest) this.#confirmation = this.#confirmation.next(period, startedAt);
    return result;
  }

  /** @param confirmedPeriod the period of the lock's confirmation when the failed renewal was sent */
  async #handleMissingLock(confirmedPeriod: ServerPeriod, leaseMs: number): Promise<RenewalResult> {
    await this.recovery.identify(this.names.key);
    // The server is the same, so the lock has expired or was deleted.
    if (confirmedPeriod === this.recovery.period) return false;

    const wasRestoredMeanwhile = confirmedPeriod !== this.#confirmation.period;
    if (!wasRestoredMeanwhile) this.#isMissing = true;
    return await this.#renewOrRestore(leaseMs);
  }

  #joinRestore(leaseMs: number): Promise<RenewalResult> {
    this.#restoring ??= this.#restore(leaseMs).finally(() => (this.#restoring = undefined));
    return this.#restoring;
  }

  async #restore(leaseMs: number): Promise<RenewalResult> {
    const { period } = this.recovery;
    const startedAt = readClocks();
    const confirmation = this.#confirmation;
    const { lastContact } = confirmation;
    const isInTime = (): boolean => getAgeMs(lastContact) < confirmation.restoreWithinMs;

    if (this.isActive && isInTime()) {
      // The server refuses the restore if it has granted the key within this time. The time reaches back to the last
      // contact, or to when a new server may have begun to grant locks if that was earlier.
      const unusedForMs = Math.max(getAgeMs(lastContact), startedAt.mono - confirmation.period.successorsGrantSince);
      const result = await this.operations.restore(this.names, this.value.text, leaseMs, unusedForMs);

      if (result !== false && isInTime()) {
        this.#isMissing = false;
        this.#confirmation = confirmation.next(period, startedAt);
        return result;
      }
    }

    // The lease is lost. A late or unanswered restore may still have written the lock, so it is released. If this
    // release fails too, the lock expires.
    const request = { used: this.value.count };
    if (!this.#isEnded) this.operations.release(this.names, this.value.text, request).catch(() => undefined);
    return false;
  }
}
