import { type Report, TITLES, type Way } from '../harness/report.js';
import type { Timing } from '../harness/requests.js';
import { count } from '../harness/table.js';
import { LIMIT } from './partner.api.js';

/** What came of one run. */
export interface LimitRun extends Timing {
  readonly way: Way;
  readonly requests: number;
  /** Refused by the partner, with the status 429. */
  readonly refused: number;
  /** How many requests of one account the partner has answered at once, at most. */
  readonly answeredAtOnce: number;
  /** Requests that failed for another reason. */
  readonly errors: number;
}

export const LIMIT_REPORT: Report<LimitRun> = {
  titleOf: ({ way }) => TITLES[way],
  figures: [
    ['requests', ({ requests }) => count(requests)],
    ['refused (429)', ({ refused }) => count(refused)],
    ['answered at once', ({ answeredAtOnce }) => count(answeredAtOnce)],
    ['errors', ({ errors }) => count(errors)],
    ['requests/s', ({ rps }) => count(rps)],
    ['p50 / p99', ({ p50Ms, p99Ms }) => `${count(p50Ms)} / ${count(p99Ms)} ms`],
  ],
  broken: ({ requests, refused, answeredAtOnce, errors }) => {
    const broken: string[] = [];
    if (refused > 0) broken.push(`the partner refused ${count(refused)} of ${count(requests)} requests`);
    if (errors > 0) broken.push(`${count(errors)} requests failed`);
    if (answeredAtOnce < LIMIT) broken.push(`the partner answered only ${count(answeredAtOnce)} at once`);
    return broken;
  },
  kept: ({ requests, answeredAtOnce }) =>
    `the partner refused none of ${count(requests)} requests, and answered ${count(answeredAtOnce)} at once for each account`,
};
