/*
 * A method that resolves to an Observable keeps its leases for the first subscriber (see `kept-lease.ts`). A subscriber that
 * comes too late, or second, acquires the lock again. Another call may have held it in between, so the checks that the method
 * has made may no longer be true. That causes a warning.
 */

import type { InternalLease } from '../../core/lease/internal-lease.js';
import { getLeaseScope } from '../../core/lease/lease-scope.js';
import { describeCaller } from '../../core/operations/describe-lock.js';
import { quote } from '../../core/util/record-text.js';
import { warnOnce } from '../../core/warnings/warn.js';
import type { RunUnderLock } from './run-under-lock.js';

/** Returns a function that acquires the lock for a subscription, and warns that the method ran under another lease. */
export function withNewLease(runUnderLock: RunUnderLock): RunUnderLock {
  return (subscribe, signal) =>
    runUnderLock((held) => {
      const lease = getLeaseScope()?.leases[0];
      if (lease) warnAboutNewLease(lease);
      return subscribe(held);
    }, signal);
}

function warnAboutNewLease({ settings, storeKey }: InternalLease): void {
  const method = describeCaller(settings);
  warnOnce(
    'module-late-subscription',
    `The Observable of ${method} runs under a new lease on ${quote(storeKey)}, so the method's checks may be out of date. Usually, it was subscribed to late or again. Subscribe once, as soon as the Promise resolves, or await lastValueFrom() in the method. To retry, call the method again, or put retry() inside it.`,
    method,
  );
}
