import type { Report, Way } from '../harness/report.js';
import type { Timing } from '../harness/requests.js';
import { count } from '../harness/table.js';

/** How long the rates are fresh, as both services say. */
export const FRESH_MS = 5_000;

export const TITLES: Readonly<Record<Way, string>> = { unlocked: 'without refresh()', locked: 'with refresh()' };

/** What came of one run. */
export interface CacheRun extends Timing {
  readonly way: Way;
  readonly requests: number;
  /** How often the value was loaded. */
  readonly loads: number;
  /** Requests that failed. */
  readonly errors: number;
}

/** How often the value can have expired: on a slow machine it does so again before the last request is answered. */
function expiriesIn({ elapsedMs }: CacheRun): number {
  return 1 + Math.floor(elapsedMs / FRESH_MS);
}

const times = (value: number): string => (value === 1 ? 'once' : `${count(value)} times`);

export const CACHE_REPORT: Report<CacheRun> = {
  titleOf: ({ way }) => TITLES[way],
  figures: [
    ['requests', ({ requests }) => count(requests)],
    ['loads', ({ loads }) => count(loads)],
    ['errors', ({ errors }) => count(errors)],
    ['p50 / p99', ({ p50Ms, p99Ms }) => `${count(p50Ms)} / ${count(p99Ms)} ms`],
  ],
  broken: (run) => {
    const broken: string[] = [];
    const expiries = expiriesIn(run);
    if (run.loads > expiries) broken.push(`the value expired ${times(expiries)}, and was loaded ${times(run.loads)}`);
    if (run.loads === 0) broken.push('the value was not loaded');
    if (run.errors > 0) broken.push(`${count(run.errors)} requests failed`);
    return broken;
  },
  kept: ({ requests, loads }) => `the value was loaded ${times(loads)} for ${count(requests)} requests`,
};
