import { LockOptionsError } from '../../core/contract/errors.js';
import { parseInteger } from '../../core/contract/option-checks.js';
import { DEFAULT_BUCKETS } from './definitions.js';

/** The options that both metrics integrations share. */
export interface LockMetricsOptions {
  /** The upper bounds of the histogram buckets in seconds, in ascending order. Default: 17 bounds from 1 ms to 30 min. */
  readonly buckets?: readonly number[] | undefined;
  /**
   * The `label` values of `using()` and `acquire()` calls whose metrics should start at zero. The labels of decorators
   * are found automatically.
   */
  readonly knownLabels?: readonly string[] | undefined;
  /**
   * How many labels may be added after startup. Any further label is reported as `(other)`, so that a label that is
   * built from a key cannot overload the metrics system. Default: 100.
   */
  readonly maxLabels?: number | undefined;
}

export interface MetricsSettings {
  readonly buckets: number[];
  readonly knownLabels: readonly string[];
  readonly maxLabels: number;
}

export const METRICS_OPTION_NAMES = ['buckets', 'knownLabels', 'maxLabels'];

/** @throws LockOptionsError if an option is invalid */
export function parseMetricsOptions(options: LockMetricsOptions): MetricsSettings {
  const { buckets = DEFAULT_BUCKETS, knownLabels = [], maxLabels = 100 } = options;
  const isAscending = (bound: number, i: number): boolean => Number.isFinite(bound) && bound > (buckets[i - 1] ?? 0);

  if (!isList(buckets) || buckets.length === 0 || !buckets.every(isAscending)) {
    throw new LockOptionsError('buckets', 'must be an array of positive numbers of seconds, in ascending order.');
  }

  if (!isList(knownLabels) || !knownLabels.every((label: unknown) => typeof label === 'string')) {
    throw new LockOptionsError('knownLabels', 'must be an array of strings.');
  }

  return { buckets: [...buckets], knownLabels, maxLabels: parseInteger('maxLabels', maxLabels, 0) };
}

/** Unlike `Array.isArray`, it does not change the type of its argument to `any[]`. */
function isList(value: unknown): boolean {
  return Array.isArray(value);
}
