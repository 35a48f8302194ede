import { type Report, TITLES, type Variant } from '../harness/report.js';
import type { Timing } from '../harness/requests.js';
import { formatCount } from '../harness/table.js';

/** The result of one run, as printed by `--json`. */
export interface SyncRun extends Timing {
  readonly way: Variant;
  readonly reads: number;
  /** Reads that returned products from more than one rebuild. */
  readonly torn: number;
  /** The highest number of concurrent reads. */
  readonly readersAtOnce: number;
  /** Rebuilds that finished while the readers were still running. */
  readonly rebuilds: number;
  /** Reads and rebuilds that failed. */
  readonly errors: number;
}

export const SYNC_REPORT: Report<SyncRun> = {
  getTitle: ({ way }) => TITLES[way],
  figures: [
    ['reads', ({ reads }) => formatCount(reads)],
    ['torn reads', ({ torn }) => formatCount(torn)],
    ['concurrent readers', ({ readersAtOnce }) => formatCount(readersAtOnce)],
    ['rebuilds', ({ rebuilds }) => formatCount(rebuilds)],
    ['errors', ({ errors }) => formatCount(errors)],
    ['reads/s', ({ rps }) => formatCount(rps)],
    ['p50 / p99', ({ p50Ms, p99Ms }) => `${formatCount(p50Ms)} / ${formatCount(p99Ms)} ms`],
  ],
  findViolations: ({ reads, torn, readersAtOnce, rebuilds, errors }) => {
    const violations: string[] = [];
    if (torn > 0) violations.push(`${formatCount(torn)} of ${formatCount(reads)} reads were torn`);
    if (errors > 0) violations.push(`${formatCount(errors)} requests failed`);
    if (rebuilds === 0) violations.push('no rebuild finished while the readers were running');
    if (readersAtOnce < 2) violations.push('no reads ran concurrently');
    return violations;
  },
  describeSuccess: ({ reads, readersAtOnce }) =>
    `none of ${formatCount(reads)} reads was torn, and up to ${formatCount(readersAtOnce)} ran concurrently`,
};
