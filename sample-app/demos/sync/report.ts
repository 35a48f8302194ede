import { type Report, TITLES, type Way } from '../harness/report.js';
import type { Timing } from '../harness/requests.js';
import { count } from '../harness/table.js';

/** What came of one run. */
export interface SyncRun extends Timing {
  readonly way: Way;
  readonly reads: number;
  /** Reads that got products of more than one rebuild. */
  readonly torn: number;
  readonly readersAtOnce: number;
  /** While somebody read. */
  readonly rebuilds: number;
  /** Reads and rebuilds that failed. */
  readonly errors: number;
}

export const SYNC_REPORT: Report<SyncRun> = {
  titleOf: ({ way }) => TITLES[way],
  figures: [
    ['reads', ({ reads }) => count(reads)],
    ['torn reads', ({ torn }) => count(torn)],
    ['readers at once', ({ readersAtOnce }) => count(readersAtOnce)],
    ['rebuilds', ({ rebuilds }) => count(rebuilds)],
    ['errors', ({ errors }) => count(errors)],
    ['reads/s', ({ rps }) => count(rps)],
    ['p50 / p99', ({ p50Ms, p99Ms }) => `${count(p50Ms)} / ${count(p99Ms)} ms`],
  ],
  broken: ({ reads, torn, readersAtOnce, rebuilds, errors }) => {
    const broken: string[] = [];
    if (torn > 0) broken.push(`${count(torn)} of ${count(reads)} reads were torn`);
    if (errors > 0) broken.push(`${count(errors)} requests failed`);
    if (rebuilds === 0) broken.push('the catalog was never rebuilt while it was read');
    if (readersAtOnce < 2) broken.push('no two readers read at once');
    return broken;
  },
  kept: ({ reads, readersAtOnce }) =>
    `none of ${count(reads)} reads was torn, and up to ${count(readersAtOnce)} readers read at once`,
};
