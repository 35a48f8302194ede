import { monitorEventLoopDelay } from 'node:perf_hooks';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { ReportError, type Source } from '../report/source.js';
import { Contest } from './contest.js';
import { COMPARISON_FAULTS, type ComparisonFault, noFault } from './faults.js';
import { LIBRARIES, noLock } from './libraries.js';
import type { Library } from './library.js';
import type { Comparison, ComparisonCell } from './result.js';
import { runCell } from './run-cell.js';
import { PROCESSES } from './settings.js';
import { readVersions } from './versions.js';

const START_TIMEOUT_MS = 60_000;

/**
 * Runs every fault on every library. The libraries run side by side, so they get the same load on the machine.
 *
 * @throws ReportError if the measurements miss the overlaps and lost updates of the control
 */
export async function compare(
  seed: number,
  onCell: (cell: ComparisonCell) => void,
): Promise<Omit<Comparison, keyof Source>> {
  const cells: ComparisonCell[] = [];
  const run = async (contests: readonly Contest[], fault: ComparisonFault): Promise<void> => {
    const results = await Promise.all(contests.map((contest) => runCell(contest, fault, seed)));
    results.forEach(onCell);
    cells.push(...results);
  };
  await withContests([noLock], seed, (contests) => run(contests, noFault));
  assertControlFailed(cells);

  return await withContests(LIBRARIES, seed, async (contests) => {
    const versions = await readVersions(contests[0]!.server);
    const delays = monitorEventLoopDelay();
    delays.enable();
    for (const fault of COMPARISON_FAULTS) await run(contests, fault);
    delays.disable();
    return { seed, versions, longestStallMs: Math.round(delays.max / 1e6), cells };
  });
}

/** Starts the libraries one after another, so that the start of many processes does not overload the machine. */
async function withContests<T>(
  libraries: readonly Library[],
  seed: number,
  work: (contests: readonly Contest[]) => Promise<T>,
): Promise<T> {
  const contests: Contest[] = [];
  try {
    for (const library of libraries) {
      const contest = await Contest.start(library, seed);
      contests.push(contest);
      const hasStarted = () => Promise.resolve(new Set(contest.holds.map(({ slot }) => slot)).size === PROCESSES);
      await pollUntil(`every process of ${library.name} has been granted the lock`, hasStarted, START_TIMEOUT_MS);
    }
    return await work(contests);
  } finally {
    await Promise.all(contests.map((contest) => contest.stop()));
  }
}

/** @throws ReportError unless every injection without a lock showed an overlap and a lost update */
export function assertControlFailed(cells: readonly ComparisonCell[]): void {
  const control = cells.find(({ library }) => library === noLock.name);
  const injections = control && 'injections' in control ? control.injections : [];
  if (injections.length > 0 && injections.every(({ overlapped, lostUpdate }) => overlapped && lostUpdate)) return;
  throw new ReportError('The control without a lock showed no overlap or no lost update. Fix the measurements.');
}
