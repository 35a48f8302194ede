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

/** Who relies on which key, by their own word; and the rules that this must keep. */
export class Claims {
  readonly #all: Claim[] = [];
  /** The largest token of each key. */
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
    if (!grant) throw new Error('A lease with a token that the store has not granted.');
    const claim: Claim = { member, lease, wish, grant, from: this.world.mono(), lost: undefined };
    if (!this.#isExcused(claim)) this.#checkGrant(claim);
    this.#all.push(claim);
    lease.signal.addEventListener('abort', () => this.#told(claim, lease.signal.reason));
    return claim;
  }

  #checkGrant(claim: Claim): void {
    const { member, lease, wish, grant } = claim;
    const { storeKey: key, token } = lease;
    const isHandedOver = token > grant.first;
    if (isHandedOver && !this.#passes(claim)) this.verdicts.break(`${key}: handed over in doubt`);
    if (grant.deadline - member.clock.mono() < wish.lease / 2)
      this.verdicts.break(`R06: ${key}: granted nearly expired`);
    for (const other of this.live) {
      if (other.lease.storeKey === key && !this.#isExcused(other) && this.#isRelied(other)) {
        this.verdicts.break(`(a) ${key}: granted while token ${String(other.lease.token)} is relied on`);
      }
    }
    if (token <= (this.#tokens.get(key) ?? 0n)) this.verdicts.break(`(b) ${key}: token ${String(token)} does not grow`);
    this.#tokens.set(key, token);
  }

  /** What has to hold at any moment, also where nothing happens. */
  check(): void {
    const now = this.world.mono();
    for (const claim of this.live) {
      const { member, lease, grant } = claim;
      const { storeKey: key } = lease;
      if (lease.remainingMs > 0 && member.clock.mono() + lease.remainingMs > grant.deadline) {
        this.verdicts.break(`R17: ${key}: relied on beyond what the store has answered`);
      }
      if (member.isRunning && member.clock.mono() >= grant.deadline)
        this.verdicts.break(`A: ${key}: was not told of its end`);
      if (this.#isExcused(claim) || this.watch.worldsOf(key).mayBelongTo(grant.owner, now)) continue;
      if (this.#isRelied(claim)) this.verdicts.break(`(a) ${key}: is relied on after its end at the store`);
    }
  }

  /** Its process runs again: what it says now must be true already. */
  resumed(member: Member): void {
    for (const claim of this.live) if (claim.member === member) this.#passes(claim);
    this.check();
  }

  /** A machine that sleeps relies on nothing; what was deleted behind its back, nobody could know. */
  #isExcused({ member, grant }: Claim): boolean {
    return (!member.isRunning && member.clock.mono() < this.world.mono()) || this.watch.isRobbed(grant.owner);
  }

  #isRelied(claim: Claim): boolean {
    return claim.lease.remainingMs > 0 && this.#passes(claim);
  }

  #passes({ lease, member, grant }: Claim): boolean {
    try {
      lease.assertHeld();
    } catch (error) {
      if (!isLockError(error)) throw error;
      return false;
    }
    if (member.clock.mono() >= grant.deadline)
      this.verdicts.break(`A': ${lease.storeKey}: assertHeld() passes after the end`);
    return true;
  }

  #told(claim: Claim, error: unknown): void {
    const { member, lease, grant } = claim;
    if (!(error instanceof LockLostError)) {
      this.verdicts.break(`the signal tells ${String(error)}`);
      return;
    }
    claim.lost = error.reason;
    this.verdicts.count(`lost: ${error.reason}`);
    if (error.reason === 'taken' || error.reason === 'expired') this.watch.lost(grant.owner);
    if (!this.#mayBeLost(claim, error.reason))
      this.verdicts.break(`${lease.storeKey}: lost for nothing (${error.reason})`);
    const isLate = member.clock.mono() >= grant.deadline && member.resumedAt !== this.world.mono();
    if (error.reason === 'expired' && isLate) this.verdicts.break(`A: ${lease.storeKey}: told after its end`);
  }

  #mayBeLost({ member, wish, from, grant }: Claim, reason: LostReason): boolean {
    switch (reason) {
      // A renewal, its time-out and the longest pause before the next: after that one was answered.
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
