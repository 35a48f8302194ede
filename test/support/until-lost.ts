import type { Lease } from '../../lib/core/index.js';

/** Resolves with the abort reason of the lease's signal when the lease is lost. */
export function untilLost(lease: Lease): Promise<unknown> {
  return new Promise((resolve) => {
    const onAbort = (): void => resolve(lease.signal.reason);
    if (lease.signal.aborted) onAbort();
    else lease.signal.addEventListener('abort', onAbort);
  });
}
