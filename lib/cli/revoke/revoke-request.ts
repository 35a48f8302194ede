import { hostname } from 'node:os';
import { isSameGrant } from '../../core/operations/holder-id.js';
import type { HolderInfo, LockInfo } from '../../core/operations/lock-info.js';
import { quote } from '../../core/util/record-text.js';
import { MAX_REASON_LENGTH } from '../../core/operations/operations.options.js';
import type { Arguments } from '../arguments.js';
import { CliError } from '../errors.js';

/** The flags of `revoke` that select a holder, and the reason that the holder is told. */
export interface RevokeRequest {
  readonly token: bigint | undefined;
  readonly id: string | undefined;
  readonly reason: string;
}

/** @throws CliError if a flag is invalid */
export function parseRevokeRequest(args: Arguments): RevokeRequest {
  const [token, id, reason = getDefaultReason()] = ['token', 'id', 'reason'].map((name) => args.getText(name));
  const leaseFlag = ['id', 'reason', 'wait'].find((name) => args.getText(name) !== undefined);
  if (args.isSet('claim') && leaseFlag) throw new CliError(`--${leaseFlag} does not apply to a claim. Remove it.`);
  if (token !== undefined && id !== undefined) throw new CliError('Pass either --token or --id, not both.');

  if (token !== undefined && !/^\d+$/.test(token)) {
    throw new CliError('--token must consist of decimal digits. Copy it from `inspect`.');
  }

  // `Locker.revoke()` checks this too, but the error must come before the operator is asked to confirm.
  if (reason.trim() === '' || reason.length > MAX_REASON_LENGTH) {
    throw new CliError(`--reason must have 1 to ${MAX_REASON_LENGTH} characters.`);
  }

  return { token: token === undefined ? undefined : BigInt(token), id, reason };
}

/**
 * Returns the holder that the request names, or the only holder if it names none.
 *
 * @throws CliError if several holders match
 */
export function selectHolder({ key, holders }: LockInfo, { token, id }: RevokeRequest): HolderInfo | undefined {
  const matching = holders.filter(
    (holder) =>
      (id === undefined || isSameGrant(holder.id, id)) && (token === undefined || BigInt(holder.token) === token),
  );
  if (matching.length <= 1) return matching[0];
  const ids = matching.map((holder) => holder.id).join(', ');
  throw new CliError(`${quote(key)} has ${matching.length} holders. Choose one with --id: ${ids}.`);
}

function getDefaultReason(): string {
  const user = process.env['USER'] ?? process.env['USERNAME'];
  return `Revoked from the command line${user ? ` by ${user}` : ''} on ${hostname()}`.slice(0, MAX_REASON_LENGTH);
}
