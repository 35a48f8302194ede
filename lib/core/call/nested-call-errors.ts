// The errors of a call that has waited for its own holder (see `holder-wait.ts`).

import { isLockError, LockUsageError } from '../contract/errors.js';
import { createUnawaitedCallError } from '../contract/usage-errors.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { describeCaller } from '../operations/describe-lock.js';
import { tolerateFailedCall } from '../unhandled-errors/failed-calls.js';
import type { Call } from './call.js';

/**
 * Creates the error for a nested call whose wait has ended while its holder still has the key. The holder may await the
 * call in a way that the trace does not show. It is not a busy error, because `onBusy` would silently skip that step.
 */
export function createHiddenWaitError({ settings }: Call, holder: InternalLease): Error {
  const caller = describeCaller(settings);
  const error = createUnawaitedCallError(caller, { key: holder.storeKey, backend: holder.backend });
  return toFailedCallError(error, caller, holder);
}

/**
 * Makes the error of a call that has waited for its holder a warning if nobody catches it. Such a call is probably not
 * awaited, and its error would otherwise end the process (see `rejection-listener.ts`).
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
