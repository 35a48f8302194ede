import type { Report, Variant } from '../harness/report.js';
import type { Timing } from '../harness/requests.js';
import { formatCount } from '../harness/table.js';

/** How long the rates stay fresh. Must match `RatesService` and `UnlockedRatesService`. */
export const FRESH_MS = 5_000;

export const TITLES: Readonly<Record<Variant, string>> = { unlocked: 'without refresh()', locked: 'with refresh()' };

/** The result of one run, as printed by `--json`. */
export interface CacheRun extends Timing {
  readonly way: Variant;
  readonly requests: number;
  /** The number of requests that reached the bank. */
  readonly loads: number;
  /** Requests that failed. */
  readonly errors: number;
}

/**
 * Returns the maximum number of expiries during a run. On a slow machine, the value expires again before the run ends.
 */
function countExpiries({ elapsedMs }: CacheRun): number {
  return 1 + Math.floor(elapsedMs / FRESH_MS);
}

const formatTimes = (value: number): string => (value === 1 ? 'once' : `${formatCount(value)} times`);

export const CACHE_REPORT: Report<CacheRun> = {
  getTitle: ({ way }) => TITLES[way],
  figures: [
    ['requests', ({ requests }) => formatCount(requests)],
    ['loads', ({ loads }) => formatCount(loads)],
    ['errors', ({ errors }) => formatCount(errors)],
    ['p50 / p99', ({ p50Ms, p99Ms }) => `${formatCount(p50Ms)} / ${formatCount(p99Ms)} ms`],
  ],
  findViolations: (run) => {
    const violations: string[] = [];
    const expiries = countExpiries(run);

    if (run.loads > expiries) {
      violations.push(`the value expired ${formatTimes(expiries)} but was loaded ${formatTimes(run.loads)}`);
    }

    if (run.loads === 0) violations.push('the value was not loaded');
    if (run.errors > 0) violations.push(`${formatCount(run.errors)} requests failed`);
    return violations;
  },
  describeSuccess: ({ requests, loads }) =>
    `the value was loaded ${formatTimes(loads)} for ${formatCount(requests)} requests`,
};
