import { type Report, TITLES, type Variant } from '../harness/report.js';
import type { Timing } from '../harness/requests.js';
import { formatCount } from '../harness/table.js';
import { LIMIT } from './partner.api.js';

/** The result of one run, as printed by `--json`. */
export interface LimitRun extends Timing {
  readonly way: Variant;
  readonly requests: number;
  /** Requests that the partner refused with status 429. */
  readonly refused: number;
  /** The highest number of concurrent requests that the partner served for one account. */
  readonly answeredAtOnce: number;
  /** Requests that failed for another reason. */
  readonly errors: number;
}

export const LIMIT_REPORT: Report<LimitRun> = {
  getTitle: ({ way }) => TITLES[way],
  figures: [
    ['requests', ({ requests }) => formatCount(requests)],
    ['refused (429)', ({ refused }) => formatCount(refused)],
    ['peak concurrency', ({ answeredAtOnce }) => formatCount(answeredAtOnce)],
    ['errors', ({ errors }) => formatCount(errors)],
    ['requests/s', ({ rps }) => formatCount(rps)],
    ['p50 / p99', ({ p50Ms, p99Ms }) => `${formatCount(p50Ms)} / ${formatCount(p99Ms)} ms`],
  ],
  findViolations: ({ requests, refused, answeredAtOnce, errors }) => {
    const violations: string[] = [];

    if (refused > 0) {
      violations.push(`the partner refused ${formatCount(refused)} of ${formatCount(requests)} requests`);
    }

    if (errors > 0) violations.push(`${formatCount(errors)} requests failed`);
    if (answeredAtOnce < LIMIT) violations.push(`the peak concurrency was only ${formatCount(answeredAtOnce)}`);
    return violations;
  },
  describeSuccess: ({ requests, answeredAtOnce }) =>
    `the partner refused none of ${formatCount(requests)} requests, and served up to ${formatCount(answeredAtOnce)} concurrently per account`,
};
