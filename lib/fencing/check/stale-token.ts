import { StaleTokenError } from '../../core/contract/errors.js';
import { searchScopes } from '../../core/lease/lease-scope.js';
import { findByKey } from '../../core/lease/lease-set.js';
import type { FencingToken } from './fencing-token.js';

/** Returns the error for a stale token. If that is the calling holder's own, its lease learns of the refusal. */
export function rejectStaleToken({ storeKey, backend, token }: FencingToken): StaleTokenError {
  const error = new StaleTokenError({ key: storeKey, backend });
  const own = searchScopes(({ leases }) => {
    const lease = findByKey(leases, 'storeKey', storeKey);
    return lease?.token === token ? lease : undefined;
  });
  own?.recordRefusal(error);
  return error;
}
