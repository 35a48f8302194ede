// The errors of a call that has waited for its own holder (see `holder-wait.ts`).

import { isLockError, LockUsageError } from '../contract/errors.js';
import { createUnawaitedCallError } from '../contract/usage-errors.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { describeCaller } from '../operations/describe-lock.js';
import { tolerateFailedCall } from '../unhandled-errors/failed-calls.js';
import type { Call } from './call.js';

/** Not a busy error, because `onBusy` would silently skip a step that the holder may be waiting for. */
export function createHiddenWaitError({ settings }: Call, holder: InternalLease): Error {
  const caller = describeCaller(settings);
  const error = createUnawaitedCallError(caller, { key: holder.storeKey, backend: holder.backend });
  return toFailedCallError(error, caller, holder);
}

/**
 * Nobody may be there to catch the error of a call that has waited for its holder.
 *
 * @param lost the holder's lease, if it is lost. A holder that does wait for the call then ends with this error
 */
export function toUnawaitedError(error: unknown, { settings }: Call, lost: InternalLease | undefined): unknown {
  if (!isLockError(error) || error instanceof LockUsageError) return error;
  return toFailedCallError(error, describeCaller(settings), lost);
}

/** @param holder the lease whose code has started the call, and may be waiting for it */
function toFailedCallError<E extends Error>(error: E, caller: string, holder?: InternalLease): E {
  const hasHolderEnded = (): boolean => holder !== undefined && holder.holderState !== 'running';
  return tolerateFailedCall(error, { caller, mayHaveEndedScript: hasHolderEnded });
}
