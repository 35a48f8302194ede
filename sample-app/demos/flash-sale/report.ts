import type { Mode } from './sale-mode.js';
import { type Report, formatRunTable, TITLES, formatSummary } from '../harness/report.js';
import { formatCount } from '../harness/table.js';
import type { SaleOptions } from './options.js';
import type { Run } from './run.js';

/** Returns the title of a run. With `--pause`, both runs use the lock, so the titles mention fencing. */
export function getTitle(mode: Mode, { pause }: Pick<SaleOptions, 'pause'>): string {
  if (mode === 'unlocked') return TITLES.unlocked;
  if (mode === 'unguarded') return '@Locked, no fencing';
  return pause ? '@Locked and fencing' : TITLES.locked;
}

/** Describes each guarantee of the sale that the run violated. */
export function findViolations(run: Run, { stock, buyers }: SaleOptions): string[] {
  const violations: string[] = [];

  if (run.oversold > 0) {
    violations.push(`${formatCount(run.oversold)} items oversold`);
  } else if (run.sold + run.pending + run.left !== stock) {
    const counts = `${formatCount(run.sold)} sold, ${formatCount(run.pending)} reserved and ${formatCount(run.left)} left`;
    violations.push(`${counts} do not add up to ${formatCount(stock)}`);
  }

  if (run.duplicates > 0) violations.push(pluralise(run.duplicates, 'duplicate order'));
  if (run.errors > 0) violations.push(pluralise(run.errors, 'failed order'));
  if (run.pending > 0) violations.push(`${pluralise(run.pending, 'item')} still reserved for pending orders`);
  if (run.sold < Math.min(stock, buyers)) violations.push(`only ${formatCount(run.sold)} sold`);
  if (run.mode === 'locked' && run.staleWrites.includes('written')) violations.push('a stale write was committed');
  return violations;
}

function pluralise(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Counts the stale writes that were rejected. */
function countRefusedWrites({ staleWrites }: Run): number {
  return staleWrites.filter((outcome) => outcome === 'refused').length;
}

function createReport(options: SaleOptions): Report<Run> {
  const { buyers, stock, kill, pause } = options;
  return {
    getTitle: ({ mode }) => getTitle(mode, options),
    figures: [
      ['buyers', () => formatCount(buyers)],
      ['stock', () => formatCount(stock)],
      ['sold', ({ sold }) => formatCount(sold)],
      ['pending orders', ({ pending }) => formatCount(pending)],
      ['oversold', ({ oversold }) => formatCount(oversold)],
      ['duplicate orders', ({ duplicates }) => formatCount(duplicates)],
      ...(kill ? [['workers killed', ({ killed }: Run) => formatCount(killed)] as const] : []),
      ...(pause ? [['stale write', ({ staleWrites }: Run) => staleWrites.join(', ')] as const] : []),
      ['refused', ({ refused }) => formatCount(refused)],
      ['errors', ({ errors }) => formatCount(errors)],
      ['orders/s', ({ rps }) => formatCount(rps)],
      ['p50 / p99', ({ p50Ms, p99Ms }) => `${formatCount(p50Ms)} / ${formatCount(p99Ms)} ms`],
      ['elapsed', ({ elapsedMs }) => `${formatCount(elapsedMs)} ms`],
    ],
    findViolations: (run) => findViolations(run, options),
    describeSuccess: (run) => {
      const refused = countRefusedWrites(run);
      const stale = refused > 0 ? `, ${pluralise(refused, 'stale write')} refused` : '';
      const speed = `${formatCount(run.rps)} orders per second, p99 ${formatCount(run.p99Ms)} ms`;
      return `${formatCount(run.sold)} of ${formatCount(stock)} sold, none oversold, no duplicate orders${stale}; ${speed}`;
    },
  };
}

export function formatSaleSummary(runs: readonly Run[], options: SaleOptions): string {
  return formatSummary(runs, createReport(options));
}

export function formatSaleTable(runs: readonly Run[], options: SaleOptions): string {
  return formatRunTable(runs, createReport(options));
}

export function formatSaleJson(runs: readonly Run[], { buyers, stock, workers, kill, pause }: SaleOptions): string {
  return JSON.stringify({
    buyers,
    stock,
    workers,
    runs: runs.map((run) => {
      const { mode, sold, pending, left, oversold, duplicates, refused, errors, elapsedMs, p50Ms, p99Ms, rps } = run;
      const faults = { ...(kill && { killed: run.killed }), ...(pause && { staleWrites: run.staleWrites }) };
      const totals = { sold, pending, left, oversold, duplicates };
      return { mode, ...totals, ...faults, refused, errors, elapsedMs, p50Ms, p99Ms, rps };
    }),
  });
}
