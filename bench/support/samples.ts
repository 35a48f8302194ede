import { median } from './statistics.js';

/** The metric of the benchmarks that continue after a call has failed. */
export const FAILED_CALLS = 'failed calls';

/** The results of one variant of a case. */
export interface Samples {
  readonly case: string;
  readonly variant?: string;
  /** The value in each round, by metric. JSON stores a missing value as null. */
  readonly metrics: Readonly<Record<string, readonly (number | null)[]>>;
}

/** The median of several rounds, and their range. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

export function getLabel(samples: Pick<Samples, 'case' | 'variant'>): string {
  return samples.variant === undefined ? samples.case : `${samples.case}, ${samples.variant}`;
}

export function listValues({ metrics }: Samples, metric: string): number[] {
  return (metrics[metric] ?? []).map((value) => value ?? NaN);
}

/** Counts the failed calls of all rounds. The other results of such a round reflect its timeouts, not the lock's speed. */
export function countFailedCalls(samples: Samples): number {
  return listValues(samples, FAILED_CALLS).reduce((sum, count) => sum + count, 0);
}

/** Divides the results of the same round, so that a change in the machine's speed between rounds cancels out. */
export function listRatios(samples: Samples, baseline: Samples, metric: string): number[] {
  const divisors = listValues(baseline, metric);
  return listValues(samples, metric).map((value, round) => value / (divisors[round] ?? NaN));
}

export function getSpread(values: readonly number[]): Spread {
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

/**
 * Selects a variant for each case: the one with the fewest failed calls, and then with the best median of the first
 * metric. Keeps the order of the cases.
 */
export function selectBestVariants(rows: readonly Samples[], better: 'more' | 'less' | undefined): Samples[] {
  const score = (row: Samples): number =>
    (better === 'less' ? -1 : 1) * median(listValues(row, Object.keys(row.metrics)[0] ?? ''));
  const isBetter = (row: Samples, other: Samples): boolean =>
    (countFailedCalls(other) - countFailedCalls(row) || score(row) - score(other)) > 0;
  const best = new Map<string, Samples>();
  for (const row of rows) {
    const current = best.get(row.case);
    if (!current || isBetter(row, current)) best.set(row.case, row);
  }
  return [...best.values()];
}
