/* Maps the keys, owners and tokens of claims to their stored form, which docs/internals/storage-formats.md specifies. */

import { toDerivedKey } from '../../contract/derived-key.js';
import { LockKeyError } from '../../contract/errors.js';
import type { Claim } from './claim.js';
import type { Grant } from './grant-store.js';

/** Keeps the mark and the fence of a claim apart from those of a lease or a job on the same key. */
const SUFFIX = '#claim';
const MAX_OWNER_BYTES = 256;

export function toClaimKey(fullKey: string): string {
  return toDerivedKey(fullKey, SUFFIX);
}

export function isClaimKey(storeKey: string): boolean {
  return storeKey.endsWith(SUFFIX);
}

/** @throws LockKeyError, which becomes HTTP 400, because an owner usually comes from a request */
export function encodeOwner(owner: unknown): string {
  if (typeof owner !== 'string' || owner === '' || Buffer.byteLength(owner) > MAX_OWNER_BYTES) {
    throw new LockKeyError(`The owner of a claim must be a string of 1 to ${String(MAX_OWNER_BYTES)} bytes.`);
  }

  // UTF-8 encodes every lone surrogate as U+FFFD, so two different owners would share a claim.
  if (/[\p{Cc}\p{Cs}]/u.test(owner)) {
    throw new LockKeyError('The owner of a claim must not contain control characters or half a surrogate pair.');
  }

  return Buffer.from(owner).toString('base64url');
}

/** @throws LockKeyError, which becomes HTTP 400, because a token usually comes from a request */
export function parseIfToken(options: object): bigint | undefined {
  if (!('ifToken' in options)) return undefined;
  const { ifToken } = options;

  // A number may have been rounded, and `undefined` would silently drop the condition.
  if ((typeof ifToken === 'bigint' || typeof ifToken === 'string') && /^\d{1,40}$/.test(String(ifToken))) {
    return BigInt(ifToken);
  }

  throw new LockKeyError(
    '`ifToken` must be the token of a claim, as a bigint or a decimal string. For a call without a condition, omit the option.',
  );
}

export function toClaim(key: string, storeKey: string, backend: string, grant: Grant): Claim {
  const owner = Buffer.from(grant.owner, 'base64url').toString();
  const fields = { key, owner, expiresAt: new Date(grant.endsAt), token: BigInt(grant.token), storeKey, backend };
  const toJSON: Claim['toJSON'] = () => ({ ...fields, token: String(fields.token) });
  // Not enumerable, so that equal claims compare as equal, and a copy with more fields does not serialise without them.
  return Object.defineProperty(fields, 'toJSON', { value: toJSON }) as Claim;
}
