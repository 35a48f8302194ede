import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Benchmark, Metrics } from './support/benchmark.js';

const MAIN = resolve('dist/sample-app/demos/main.js');

interface SaleRun extends Record<'sold' | 'oversold' | 'duplicates' | 'errors' | 'elapsedMs' | 'p99Ms', number> {
  readonly mode: 'locked' | 'unlocked' | 'unguarded';
}

/** Runs the flash sale as `npm start` does. Rejects if the sale violates one of its invariants. */
async function runSale(...options: string[]): Promise<readonly SaleRun[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [MAIN, '--json', ...options]);
  return (JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as { runs: SaleRun[] }).runs;
}

function toMetrics(run: SaleRun | undefined): Metrics {
  if (!run) throw new Error('The flash sale reported no run for this mode.');
  const { elapsedMs, p99Ms, sold, oversold, duplicates, errors } = run;
  return { 'elapsed ms': elapsedMs, 'p99 ms': p99Ms, sold, oversold, duplicates, errors };
}

let runs: readonly SaleRun[] = [];

export const flashSale: Benchmark = {
  name: 'The flash sale: 4 workers, 2,000 buyers with two orders each, stock 100, embedded backends',
  settings:
    'one run measures the sale without and with the lock; the benchmark fails if a run violates an invariant of the sale',
  cases: {
    'without the lock': async () => {
      runs = await runSale();
      return toMetrics(runs.find(({ mode }) => mode === 'unlocked'));
    },
    'with @Locked': () => Promise.resolve(toMetrics(runs.find(({ mode }) => mode === 'locked'))),
    'with @Locked, a worker killed': async () => toMetrics((await runSale('--once', 'locked', '--kill'))[0]),
  },
};
