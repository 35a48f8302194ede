import type { GrantLog } from '../support/workload.js';

type Grant = readonly [worker: number, requested: number, granted: number, released: number];

/** Parses the grants that the Java and Python programs print. */
export function parseGrants(json: string, startAt: number): GrantLog {
  const grants = JSON.parse(json) as Grant[];
  const column = (at: 0 | 1 | 2 | 3): Float64Array => Float64Array.from(grants, (grant) => grant[at]);
  return {
    ...{ startAt, worker: column(0), requested: column(1), granted: column(2), released: column(3) },
    token: new Float64Array(grants.length).fill(NaN),
    ...{ lostUpdates: 0, timedOut: 0, expired: 0 },
  };
}
