import type { Locker } from '../../core/locker.js';
import { quote } from '../../core/util/record-text.js';
import type { Claim } from '../../core/recipes/claims/claim.js';
import { printClaim } from '../output/lock-views.js';
import type { Output } from '../output/output.js';
import { confirmRevocation } from './confirm-revocation.js';

interface ClaimRevocation {
  readonly key: string;
  readonly outcome: 'revoked' | 'notHeld' | 'declined';
  /** The claim that was shown. */
  readonly claim: Claim | undefined;
}

/**
 * Shows the claim on a full key, asks unless `isConfirmed`, and ends that claim only.
 *
 * @param token the token that the claim must have, if any
 */
export async function revokeClaim(
  locker: Locker,
  key: string,
  token: bigint | undefined,
  isConfirmed: boolean,
  output: Output,
): Promise<ClaimRevocation> {
  const claim = await locker.getClaim(key, { namespace: null });
  if (claim) printClaim(output, claim);
  output.line();

  const report = (outcome: ClaimRevocation['outcome'], message: string): ClaimRevocation => {
    output.paragraph(message);
    return { key, outcome, claim };
  };

  if (!claim) return report('notHeld', `Nothing was revoked: ${quote(key)} has no claim.`);

  if (token !== undefined && token !== claim.token) {
    return report('notHeld', `Nothing was revoked: the claim on ${quote(key)} has another token.`);
  }

  const subject = `the claim of ${quote(claim.owner)} on ${quote(key)}`;

  if (!isConfirmed && !(await confirmRevocation(`Revoke ${subject}?`, `--token ${claim.token}`))) {
    return report('declined', 'Nothing was revoked.');
  }

  return (await locker.releaseClaim(key, claim.owner, { namespace: null, ifToken: claim.token }))
    ? report('revoked', `Revoked ${subject}. The owner is not notified.`)
    : report('notHeld', `Nothing was revoked: ${subject} has already ended.`);
}
