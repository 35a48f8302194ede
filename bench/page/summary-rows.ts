// The rows of the table at the top of the page. In each, a lower value is better.
import { ROUTE_METRIC } from '../locked-route/names.js';
import { COST_METRICS, INTERCEPTED, PLAIN } from '../module-cost/names.js';
import { RAW, UNAWAITED, VERROU } from '../redis/names.js';
import {
  CPU_METRICS,
  NEW_PRODUCT_PROCESSES,
  onTypeorm,
  ROW_LOCK,
  SET_NX,
  WITH_TYPEORM,
} from '../sql/fenced/case-names.js';
import { ALONE_METRICS, CASES } from '../sql/sale/names.js';
import { getSpread, listValues, type Spread } from '../support/samples.js';
import { getCase, LOCKED } from './comparisons.js';

export interface SummaryRow {
  /** What the application does. Empty if the row compares the one above with another baseline. */
  readonly label: string;
  readonly comparedWith: string;
  readonly unit: string;
  /** The value in each round. */
  readonly baseline: readonly number[];
  readonly subject: readonly number[];
}

type Rounds = Pick<SummaryRow, 'baseline' | 'subject'>;

const CPU = 'µs of CPU';

function listRounds(benchmark: string, metric: string, baseline: string, subject = LOCKED): Rounds {
  return {
    baseline: listValues(getCase(benchmark, baseline), metric),
    subject: listValues(getCase(benchmark, subject), metric),
  };
}

export function getRowRatio({ label, baseline, subject }: SummaryRow): Spread {
  const ratio = getSpread(subject.map((value, round) => value / (baseline[round] ?? NaN)));
  if (Number.isFinite(ratio.max)) return ratio;
  throw new Error(`A round has no result for "${label}". Measure its benchmark again.`);
}

function listModuleRows(): SummaryRow[] {
  const benchmark = 'redis-module-cost';
  const comparedWith = 'NestJS alone';
  return [
    {
      label: 'Start: the imports',
      comparedWith,
      unit: 'ms',
      ...listRounds('imports', COST_METRICS.importTime, PLAIN.baseline),
    },
    {
      label: 'A route without a lock',
      comparedWith,
      unit: CPU,
      ...listRounds(benchmark, COST_METRICS.cpu, PLAIN.baseline),
    },
    {
      label: 'The same with another interceptor',
      comparedWith,
      unit: CPU,
      ...listRounds(benchmark, COST_METRICS.cpu, INTERCEPTED.baseline, INTERCEPTED.subject),
    },
  ];
}

function createReadRow(): SummaryRow {
  return {
    label: 'A read without a lock',
    comparedWith: 'NestJS alone',
    unit: CPU,
    ...listRounds('postgres-cpu', CPU_METRICS.read, SET_NX),
  };
}

function listRouteRows(): SummaryRow[] {
  return ['@UseLock', '@Locked'].map((lock) => ({
    label: `A route with \`${lock}\``,
    comparedWith: '`SET NX`',
    unit: CPU,
    ...listRounds('redis-locked-route', ROUTE_METRIC, 'SET NX', lock),
  }));
}

function listFreeLockRows(): SummaryRow[] {
  const insert = 'insert and delete';
  const rows: [label: string, comparedWith: string, benchmark: string, baseline: string, subject?: string][] = [
    ['A free lock on Redis', '`SET NX`', 'redis-new-keys', RAW],
    ['', 'Verrou', 'redis-new-keys', VERROU],
    ['The same at a round trip of 1 ms', '`SET NX`', 'redis-new-keys-1ms', RAW],
    ['', 'Verrou', 'redis-new-keys-1ms', VERROU],
    ['The same with `awaitRelease: false`', '`SET NX`', 'redis-new-keys-1ms', RAW, UNAWAITED],
    ['A free lock on PostgreSQL', insert, 'postgres-new-keys', 'bare, DELETE with asynchronous commit'],
    ['A free lock on MariaDB', insert, 'mariadb-new-keys', 'bare INSERT + DELETE'],
    ['A free lock on SQLite', insert, 'sqlite-uncontended', 'bare INSERT + DELETE', 'acquire + release'],
    ['A free lock on MongoDB', insert, 'mongodb-uncontended', 'bare insertOne + deleteOne'],
  ];
  return rows.map(([label, comparedWith, benchmark, baseline, subject]) => ({
    label,
    comparedWith,
    unit: 'µs',
    ...listRounds(benchmark, 'p50 µs', baseline, subject),
  }));
}

function listSaleRows(): SummaryRow[] {
  const rates = listRounds('postgres-new-products', 'sales/s', onTypeorm(ROW_LOCK), WITH_TYPEORM);
  // Each process has one caller, which sells in a loop.
  const toMs = (salesPerSecond: number): number => (NEW_PRODUCT_PROCESSES * 1000) / salesPerSecond;
  const alone = getCase('postgres-sale', CASES.batch);

  return [
    {
      label: 'A fenced sale: its time',
      comparedWith: 'a row lock',
      unit: 'ms',
      baseline: rates.baseline.map(toMs),
      subject: rates.subject.map(toMs),
    },
    {
      label: 'A fenced sale: its CPU',
      comparedWith: '`SET NX`',
      unit: CPU,
      ...listRounds('postgres-cpu', CPU_METRICS.sale, SET_NX),
    },
    {
      label: '`batch` with a single caller',
      comparedWith: 'no `batch`',
      unit: 'ms',
      baseline: listValues(alone, ALONE_METRICS.locked),
      subject: listValues(alone, ALONE_METRICS.batch),
    },
  ];
}

export function listSummaryRows(): SummaryRow[] {
  return [...listModuleRows(), createReadRow(), ...listRouteRows(), ...listFreeLockRows(), ...listSaleRows()];
}
