/*
 *     await locks.using('account:7', async () => {
 *       const balance = await read();
 *       await lastValueFrom(from(store(balance - 10)).pipe(timeout(2_000)));
 *     });
 *
 * The locked method `store()` cannot see the `await`, so it waits for the key until its holder times out. Another caller
 * can then change the balance, which `store()` would overwrite under a new lease. So a nested call is refused if its
 * holder throws after the call has waited for a while.
 *
 * A call that has waited for less still runs, because it is usually the one in `void this.audit(); throw error`.
 */

import { createFailedHolderError } from '../contract/usage-errors.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { describeCaller } from '../operations/describe-lock.js';
import { tolerateFailedCall } from '../unhandled-errors/failed-calls.js';
import type { Call } from './call.js';

/** After this wait for its holder, a nested call warns, and a failure of that holder refuses it. */
export const CALL_WARNING_MS = 750;

/**
 * Returns the error for a nested call that must not run, because its holder may have given up waiting for it.
 *
 * @param waitingSince when the call began to wait, in monotonic ms
 */
export function findHolderFailure(call: Call, holder: InternalLease, waitingSince: number): Error | undefined {
  const { failedAt, storeKey, backend } = holder;
  if (failedAt === undefined || failedAt - waitingSince < CALL_WARNING_MS) return undefined;
  // The call handles an event that the holder has published, and nothing would deliver that event again.
  if (call.eventNumber !== holder.call.eventNumber) return undefined;

  const caller = describeCaller(call.settings);
  const error = createFailedHolderError(caller, { key: storeKey, backend });
  return tolerateFailedCall(error, { caller });
}
