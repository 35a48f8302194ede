import { type Report, TITLES } from '../harness/report.js';
import { formatCount } from '../harness/table.js';
import type { Run } from './run.js';

/** Formats cents as an amount, such as 10,000.00. */
export function formatMoney(cents: number): string {
  return (cents / 100).toLocaleString('en-US', { minimumFractionDigits: 2 });
}

export const TRANSFER_REPORT: Report<Run> = {
  getTitle: ({ way }) => TITLES[way],
  figures: [
    ['transfers made', ({ made }) => formatCount(made)],
    ['declined', ({ declined }) => formatCount(declined)],
    ['interrupted by faults', ({ cutOff }) => formatCount(cutOff)],
    ['failed', ({ failed }) => formatCount(failed)],
    ['stale write', ({ staleWrite }) => staleWrite ?? 'none'],
    ['money before', ({ before }) => formatMoney(before)],
    ['money after', ({ after }) => formatMoney(after)],
  ],
  findViolations: ({ before, after, failed, reason, staleWrite }) => {
    const violations: string[] = [];

    if (after !== before) {
      violations.push(
        `the total balance ${after < before ? 'fell' : 'rose'} by ${formatMoney(Math.abs(after - before))}`,
      );
    }

    if (failed > 0) violations.push(`${formatCount(failed)} transfers failed (${reason ?? 'unknown reason'})`);
    if (staleWrite === 'written') violations.push('a paused instance overwrote newer balances');
    return violations;
  },
  describeSuccess: ({ after }) => `the total balance is still ${formatMoney(after)}, and no transfer failed`,
};
