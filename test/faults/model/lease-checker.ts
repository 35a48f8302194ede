import type { Clock } from '../../../lib/core/util/clock.js';
import { isLockError, type Lease, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Grant } from '../../unit/core/support/faulty-store.js';
import type { Wish } from './commands.js';
import type { Member } from './member.js';
import { LONGEST_HOP_MS } from './network.js';
import type { StoreWatch } from './store-watch.js';
import type { Verdicts } from './verdicts.js';

export interface Claim {
  readonly member: Member;
  readonly lease: Lease;
  readonly wish: Wish;
  readonly grant: Grant;
  readonly from: number;
  lost: LostReason | undefined;
}

/**
 * Tracks the leases that callers have received, and checks mutual exclusion, token order and the reporting of losses.
 */
export class Claims {
  readonly #all: Claim[] = [];
  /** The highest token of each key. */
  readonly #tokens = new Map<string, bigint>();

  constructor(
    private readonly world: Clock,
    private readonly watch: StoreWatch,
    private readonly verdicts: Verdicts,
  ) {}

  get live(): Claim[] {
    return this.#all.filter(
      ({ lease, member }) => !member.isDead && (lease.state === 'held' || lease.state === 'suspect'),
    );
  }

  granted(member: Member, lease: Lease, wish: Wish): Claim {
    const { storeKey: key, token } = lease;
    const grant = member.store.grantOf(key, token);
    if (!grant) throw new Error('The lease has a token that the backend did not grant.');
    const claim: Claim = { member, lease, wish, grant, from: this.world.mono(), lost: undefined };
    if (!this.#isExempt(claim)) this.#checkGrant(claim);
    this.#all.push(claim);
    lease.signal.addEventListener('abort', () => this.#onLost(claim, lease.signal.reason));
    return claim;
  }

  #checkGrant(claim: Claim): void {
    const { member, lease, wish, grant } = claim;
    const { storeKey: key, token } = lease;
    const isHandedOver = token > grant.first;
    if (isHandedOver && !this.#passesAssertHeld(claim))
      this.verdicts.break(`${key}: a local handover passed on an invalid lease`);
    if (grant.deadline - member.clock.mono() < wish.lease / 2)
      this.verdicts.break(`R06: ${key}: a lease was granted with less than half of its time left`);
    for (const other of this.live) {
      if (other.lease.storeKey === key && !this.#isExempt(other) && this.#appearsValid(other)) {
        this.verdicts.break(`${key}: a lease was granted while token ${String(other.lease.token)} was still valid`);
      }
    }
    if (token <= (this.#tokens.get(key) ?? 0n)) this.verdicts.break(`${key}: token ${String(token)} did not increase`);
    this.#tokens.set(key, token);
  }

  /** Checks the invariants that must hold at all times, including between events. */
  check(): void {
    const now = this.world.mono();
    for (const claim of this.live) {
      const { member, lease, grant } = claim;
      const { storeKey: key } = lease;
      if (lease.remainingMs > 0 && member.clock.mono() + lease.remainingMs > grant.deadline) {
        this.verdicts.break(`R17: ${key}: remainingMs exceeds the deadline that the backend returned`);
      }
      if (member.isRunning && member.clock.mono() >= grant.deadline)
        this.verdicts.break(`${key}: the holder was not notified that its lease expired`);
      if (this.#isExempt(claim) || this.watch.worldsOf(key).mayBelongTo(grant.owner, now)) continue;
      if (this.#appearsValid(claim))
        this.verdicts.break(`${key}: a lease is still valid after it ended in the backend`);
    }
  }

  /** Checks a process that has just resumed. Its leases must report the correct state before any of its timers fire. */
  resumed(member: Member): void {
    for (const claim of this.live) if (claim.member === member) this.#passesAssertHeld(claim);
    this.check();
  }

  /**
   * A lease is exempt while its machine is suspended and runs no code, or if its key was deleted, which the holder
   * cannot know.
   */
  #isExempt({ member, grant }: Claim): boolean {
    return (!member.isRunning && member.clock.mono() < this.world.mono()) || this.watch.isRobbed(grant.owner);
  }

  #appearsValid(claim: Claim): boolean {
    return claim.lease.remainingMs > 0 && this.#passesAssertHeld(claim);
  }

  #passesAssertHeld({ lease, member, grant }: Claim): boolean {
    try {
      lease.assertHeld();
    } catch (error) {
      if (!isLockError(error)) throw error;
      return false;
    }
    if (member.clock.mono() >= grant.deadline)
      this.verdicts.break(`${lease.storeKey}: assertHeld() passed after the deadline`);
    return true;
  }

  #onLost(claim: Claim, error: unknown): void {
    const { member, lease, grant } = claim;
    if (!(error instanceof LockLostError)) {
      this.verdicts.break(`The signal of a lease was aborted with an unexpected reason: ${String(error)}`);
      return;
    }
    claim.lost = error.reason;
    this.verdicts.count(`lost: ${error.reason}`);
    if (error.reason === 'taken' || error.reason === 'expired') this.watch.onLost(grant.owner);
    if (!this.#isLossJustified(claim, error.reason))
      this.verdicts.break(`${lease.storeKey}: a lease was lost (${error.reason}) without a cause`);
    const isLate = member.clock.mono() >= grant.deadline && member.resumedAt !== this.world.mono();
    if (error.reason === 'expired' && isLate)
      this.verdicts.break(`${lease.storeKey}: the holder was notified only after the deadline`);
  }

  #isLossJustified({ member, wish, from, grant }: Claim, reason: LostReason): boolean {
    switch (reason) {
      // The window covers a renewal, its timeout and the longest retry delay. Without a fault in it, a renewal
      // succeeds.
      case 'expired':
        return member.isTroubledWithin(0.45 * wish.lease + 4 * LONGEST_HOP_MS);
      case 'taken':
        return this.watch.isRobbed(grant.owner) || member.isTroubledWithin(wish.lease);
      case 'maxHold':
        return wish.maxHold !== undefined && this.world.mono() - from >= 0;
      case 'shutdown':
        return member.isClosing;
      default:
        return false;
    }
  }
}
