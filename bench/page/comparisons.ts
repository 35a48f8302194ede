import {
  getLabel,
  getSpread,
  listRatios,
  listValues,
  type Samples,
  selectBestVariants,
  type Spread,
} from '../support/samples.js';
import { readResult } from './results.js';

export const LOCKED = 'nestjs-locked';

export interface Comparison {
  readonly benchmark: string;
  readonly metric: string;
  /** The case with which `subject` is compared. */
  readonly baseline: string;
  readonly subject: string;
}

/** @param name a case, which its best variant represents, or the label of one variant */
export function getCase(benchmark: string, name: string): Samples {
  const { rows = [], better } = readResult(benchmark) ?? {};
  const samples =
    selectBestVariants(rows, better).find((row) => row.case === name) ?? rows.find((row) => getLabel(row) === name);
  if (samples) return samples;
  throw new Error(`No saved result for "${name}" in ${benchmark}. Run: npm run bench -- --report ${benchmark}`);
}

export function getMedian(benchmark: string, name: string, metric: string): number {
  return getSpread(listValues(getCase(benchmark, name), metric)).median;
}

export function getRatio({ benchmark, subject, baseline, metric }: Comparison): Spread {
  const ratio = getSpread(listRatios(getCase(benchmark, subject), getCase(benchmark, baseline), metric));
  if (Number.isFinite(ratio.max)) return ratio;
  throw new Error(`A round of ${benchmark} has no ${metric} for "${baseline}". Measure that benchmark again.`);
}
