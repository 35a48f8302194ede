import { LockBackendError } from '../../../core/contract/errors.js';
import { LeaseSet } from '../../../core/lease/lease-set.js';
import type { Lease } from '../../../core/lease/lease.js';
import { backOff } from '../../../sql-common/back-off.js';
import { type AdaptedClient, queryOutside } from '../client/client-adapter.js';
import type { RaisedFences } from '../dialect/dialects.js';
import { getErrorContext, getTimeoutMs } from '../transaction-leases.js';

/**
 * Asks the server whether a transaction has committed. If that query fails, it is repeated for one lease length.
 *
 * @throws LockBackendError if there is no answer
 */
export async function confirmCommit(
  adapted: AdaptedClient,
  fences: RaisedFences,
  lease: Lease | LeaseSet,
): Promise<boolean> {
  for (let attempt = 1, deadline = Infinity; ; attempt++) {
    const [answer] = await Promise.allSettled([fences.hasCommitted((sql) => queryOutside(adapted, sql))]);

    if (answer.status === 'fulfilled') {
      if (answer.value === undefined) throw createUnconfirmedError(lease, undefined);
      return answer.value;
    }

    deadline = Math.min(deadline, performance.now() + getTimeoutMs(lease));
    if (performance.now() >= deadline) throw createUnconfirmedError(lease, answer.reason);
    await backOff(attempt);
  }
}

function createUnconfirmedError(lease: Lease | LeaseSet, cause: unknown): LockBackendError {
  const message =
    'The fenced transaction has probably committed, but the database could not confirm that. Read the data again before you retry.';
  return new LockBackendError(message, { ...getErrorContext(lease), outcome: 'unknown', cause });
}
