/*
 * After a short outage, a driver sends the requests that have queued in it, oldest first. Those requests have timed out
 * by then, and their retries wait behind them. If the server is slow, the leases would end before any reply is in time,
 * although the server has renewed them all. A hold of a compare-and-swap backend therefore tells `HoldMonitor` about a
 * renewal that was confirmed after its timeout.
 */

import type { Hold } from '../contract/backend.js';

/** Not a symbol, because a tracing Proxy around a hold may put the name of each method into a string. */
export const WATCH_LATE_RENEWALS = 'nestjs-locked:watch-late-renewals';

/** @param deadline what `renew` would have returned, so it counts from when that request was sent */
export type LateRenewalListener = (deadline: number) => void;

interface LateRenewals {
  [WATCH_LATE_RENEWALS]?(listener: LateRenewalListener): void;
}

export function watchLateRenewals(hold: Hold & LateRenewals, listener: LateRenewalListener): void {
  hold[WATCH_LATE_RENEWALS]?.(listener);
}
