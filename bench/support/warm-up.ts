import type { GrantLog } from './workload.js';

/** Removes the grants of the warm-up. Check the safety properties first, on the complete logs. */
export function dropWarmUp(logs: readonly GrantLog[], warmUpMs: number): GrantLog[] {
  return logs.map((log) => {
    const startAt = log.startAt + warmUpMs;
    const drop = (column: Float64Array): Float64Array => column.filter((_, i) => (log.granted[i] ?? NaN) >= startAt);
    return {
      ...{ ...log, startAt, worker: drop(log.worker), requested: drop(log.requested) },
      ...{ granted: drop(log.granted), released: drop(log.released), token: drop(log.token) },
    };
  });
}
