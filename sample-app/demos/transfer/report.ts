import { type Report, TITLES } from '../harness/report.js';
import { count } from '../harness/table.js';
import type { Run } from './run.js';

/** As people write it: 10,000.00. */
export function money(cents: number): string {
  return (cents / 100).toLocaleString('en-US', { minimumFractionDigits: 2 });
}

export const TRANSFER_REPORT: Report<Run> = {
  titleOf: ({ way }) => TITLES[way],
  figures: [
    ['transfers made', ({ made }) => count(made)],
    ['declined', ({ declined }) => count(declined)],
    ['cut off by accidents', ({ cutOff }) => count(cutOff)],
    ['failed', ({ failed }) => count(failed)],
    ['write of the stopped one', ({ staleWrite }) => staleWrite ?? 'none'],
    ['money before', ({ before }) => money(before)],
    ['money after', ({ after }) => money(after)],
  ],
  broken: ({ before, after, failed, reason, staleWrite }) => {
    const broken: string[] = [];
    if (after !== before) broken.push(`${money(Math.abs(after - before))} ${after < before ? 'lost' : 'too much'}`);
    if (failed > 0) broken.push(`${count(failed)} failed (${reason ?? 'for no reason'})`);
    if (staleWrite === 'written') broken.push('a stopped instance overwrote what others had written');
    return broken;
  },
  kept: ({ after }) => `all ${money(after)} are there, and no transfer waited in vain`,
};
