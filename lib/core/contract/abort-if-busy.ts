// A call's signal usually ends its wait at once. A request whose sender has hung up must still get a free key, although only
// the backend's reply can tell whether the key is free. The signal of such a call aborts with a marked reason.

import type { StopSignal } from '../util/cancellation.js';

const reasons = new WeakSet<object>();

/** Marks an abort reason, so that it ends a wait only once the key is known to be busy. */
export function abortOnlyIfBusy<Reason extends object>(reason: Reason): Reason {
  reasons.add(reason);
  return reason;
}

/** Whether the signal has aborted with a reason from {@link abortOnlyIfBusy}. */
export function abortsOnlyIfBusy(signal: StopSignal): boolean {
  return reasons.has(signal.reason as object);
}
