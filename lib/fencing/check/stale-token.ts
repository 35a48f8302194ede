import { StaleTokenError } from '../../core/contract/errors.js';
import { searchScopes } from '../../core/lease/lease-scope.js';
import { findByKey } from '../../core/lease/lease-set.js';
import type { FencingToken } from './fencing-token.js';

/** Returns the error for a stale token. If the calling code holds a lease with that token, the lease records it. */
export function rejectStaleToken({ storeKey, backend, token }: FencingToken): StaleTokenError {
  const error = new StaleTokenError({ key: storeKey, backend });
  const own = searchScopes(({ leases }) => {
    const lease = findByKey(leases, 'storeKey', storeKey);
    return lease?.token === token ? lease : undefined;
  });
  own?.recordRefusal(error);
  return error;
}
