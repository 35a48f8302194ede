/*
 * Several hundred calls share a pool of four connections, and a third of them make a mistake. The rules:
 *
 * 1. A call that succeeds is stored. A call that fails is not, except in the cases that the manual lists.
 * 2. A well-behaved call never fails because of a call on another key, and its parallel parts lose no update.
 * 3. Nothing hangs, and the process does not crash.
 * 4. Afterwards, the pool has all its connections, with their original settings.
 * 5. Money is conserved: the two inner methods of a transfer are stored together or not at all.
 * 6. A callback of `afterCommit()` runs only if its transaction has committed, and once if the call succeeds.
 *
 * The seed fixes the calls, but not their timing.
 */

import { Child } from '../../../support/processes/child.js';
import { rounds, SEED } from '../../../support/rounds.js';

const CALLS = 300;

const SEED_COUNT = Number(process.env['ACCOUNTING_SEEDS'] ?? rounds('accountingSeeds'));

export const SEEDS = Array.from({ length: SEED_COUNT }, (_, i) => SEED + i);
export const TIMEOUT_MS = 180_000;

export interface Run {
  readonly client: string;
  readonly url: string;
  readonly adminUrl?: string;
  readonly seed: number;
}

/** Runs a script of this folder, and returns its report if that has no problems. */
export async function runChild<Report>(script: string, settings: object): Promise<Report> {
  const path = `test/faults/fencing/accounting/${script}`;
  const child = new Child<Report & { readonly problems: readonly string[] }>(path, [JSON.stringify(settings)], {
    execArgv: ['--no-warnings'],
    silent: true,
  });
  await child.exited;
  const report = await child.receive();
  expect(report.problems).toEqual([]);
  return report;
}

export async function expectRulesToHold(run: Run) {
  const settings = { ...run, count: CALLS };
  const report = await runChild<{ succeeded: number; failed: number }>('accounting.child.mjs', settings);
  // The run must have both outcomes to prove anything.
  expect(report.succeeded).toBeGreaterThan(CALLS / 2);
  expect(report.failed).toBeGreaterThan(CALLS / 20);
}
