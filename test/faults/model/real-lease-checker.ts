import { isLockError, type Lease, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Wish } from './commands.js';
import type { ClaimBook, Claimed } from './play.js';
import type { RealMember } from './real-member.js';
import type { Verdicts } from './verdicts.js';

export interface RealClaim extends Claimed<RealMember> {
  lost: LostReason | undefined;
}

/**
 * Tracks leases on a real backend, whose internal state is unknown. Checks mutual exclusion, token order and the
 * reasons for losses.
 */
export class RealClaims implements ClaimBook<RealMember, RealClaim> {
  readonly #all: RealClaim[] = [];
  readonly #tokens = new Map<string, bigint>();

  constructor(private readonly verdicts: Verdicts) {}

  get live(): RealClaim[] {
    return this.#all.filter(
      ({ lease, member }) => !member.isDead && (lease.state === 'held' || lease.state === 'suspect'),
    );
  }

  granted(member: RealMember, lease: Lease, wish: Wish): RealClaim {
    const { storeKey: key, token } = lease;
    const claim: RealClaim = { member, lease, wish, lost: undefined };
    for (const other of this.live) {
      if (other.lease.storeKey === key && appearsValid(other.lease)) {
        this.verdicts.break(`${key}: a lease was granted while token ${String(other.lease.token)} was still valid`);
      }
    }
    if (token <= (this.#tokens.get(key) ?? 0n)) this.verdicts.break(`${key}: token ${String(token)} did not increase`);
    this.#tokens.set(key, token);
    this.#all.push(claim);
    lease.signal.addEventListener('abort', () => this.#onLost(claim, lease.signal.reason));
    return claim;
  }

  #onLost(claim: RealClaim, error: unknown): void {
    if (!(error instanceof LockLostError)) {
      this.verdicts.break(`The signal of a lease was aborted with an unexpected reason: ${String(error)}`);
      return;
    }
    claim.lost = error.reason;
    this.verdicts.count(`lost: ${error.reason}`);
    const { member, wish } = claim;
    const isJustified = { maxHold: wish.maxHold !== undefined, shutdown: member.isClosing, forced: false };
    if (error.reason in isJustified && !isJustified[error.reason as keyof typeof isJustified]) {
      this.verdicts.break(`${claim.lease.storeKey}: a lease was lost (${error.reason}) without a cause`);
    }
  }
}

function appearsValid(lease: Lease): boolean {
  if (lease.remainingMs <= 0) return false;
  try {
    lease.assertHeld();
    return true;
  } catch (error) {
    if (isLockError(error)) return false;
    throw error;
  }
}
