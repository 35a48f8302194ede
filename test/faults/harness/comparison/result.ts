import type { Source } from '../report/source.js';

/** What happened during one injection. */
export interface Injection {
  /** Two holders worked at the same time, and neither had been told of a loss. */
  readonly overlapped: boolean;
  readonly lostUpdate: boolean;
  /** Absent if the library issues no fencing tokens. */
  readonly lostFencedUpdate?: boolean;
  /** The library reported a loss to the holder before its work was done. */
  readonly wasTold: boolean;
  /** Every process got the lock again after the fault. */
  readonly recovered: boolean;
  /** The longest time in which no holder worked. */
  readonly standstillMs: number;
}

/** One fault on one library. A cell that did not meet the conditions of a fair run has only the reason. */
export type ComparisonCell = { readonly library: string; readonly fault: string } & (
  | { readonly grants: number; readonly injections: readonly Injection[] }
  | { readonly leftOut: string }
);

export interface Comparison extends Source {
  readonly seed: number;
  /** The versions of Redis and ioredis, and of each library by its name. */
  readonly versions: Readonly<Record<string, string>>;
  /** The longest delay of the harness's event loop. All traffic passes through it, so a long one distorts the results. */
  readonly longestStallMs: number;
  readonly cells: readonly ComparisonCell[];
}
