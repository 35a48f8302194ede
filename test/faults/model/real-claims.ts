import { isLockError, type Lease, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Wish } from './commands.js';
import type { ClaimBook, Claimed } from './play.js';
import type { RealMember } from './real-member.js';
import type { Verdicts } from './verdicts.js';

export interface RealClaim extends Claimed<RealMember> {
  lost: LostReason | undefined;
}

/** Who relies on which key, where it cannot be known what the store knows: no two at once, and tokens that grow. */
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
      if (other.lease.storeKey === key && isRelied(other.lease)) {
        this.verdicts.break(`(a) ${key}: granted while token ${String(other.lease.token)} is relied on`);
      }
    }
    if (token <= (this.#tokens.get(key) ?? 0n)) this.verdicts.break(`(b) ${key}: token ${String(token)} does not grow`);
    this.#tokens.set(key, token);
    this.#all.push(claim);
    lease.signal.addEventListener('abort', () => this.#told(claim, lease.signal.reason));
    return claim;
  }

  #told(claim: RealClaim, error: unknown): void {
    if (!(error instanceof LockLostError)) {
      this.verdicts.break(`the signal tells ${String(error)}`);
      return;
    }
    claim.lost = error.reason;
    this.verdicts.count(`lost: ${error.reason}`);
    const { member, wish } = claim;
    const mayBe = { maxHold: wish.maxHold !== undefined, shutdown: member.isClosing, forced: false };
    if (error.reason in mayBe && !mayBe[error.reason as keyof typeof mayBe]) {
      this.verdicts.break(`${claim.lease.storeKey}: lost for nothing (${error.reason})`);
    }
  }
}

function isRelied(lease: Lease): boolean {
  if (lease.remainingMs <= 0) return false;
  try {
    lease.assertHeld();
    return true;
  } catch (error) {
    if (isLockError(error)) return false;
    throw error;
  }
}
