import type { Benchmark } from '../support/benchmark.js';
import { measureCases } from '../support/measure.js';
import { printSamples } from '../support/report.js';
import type { Task } from '../support/run-all.js';
import { appendRounds } from '../support/samples.js';
import { takeVersions } from '../support/versions.js';
import { describeCommit, describeMachine, formatFiles, readPackageVersion } from './environment.js';
import { type PlanEntry, scheduleRuns } from './plan.js';
import { getResultFile, readResult, type Result, writeResult } from './results.js';

interface PageOptions {
  readonly getBenchmark: (name: string) => Benchmark;
  /** Keep the runs that are already saved for this commit and this machine. */
  readonly resume: boolean;
}

/** Creates a task for each run of the given benchmarks. Each task saves its results when it ends. */
export function createPageTasks(entries: readonly PlanEntry[], { getBenchmark, resume }: PageOptions): Task[] {
  const [commit, machine] = [describeCommit(), describeMachine()];
  const saved = new Map<string, Result>();
  for (const { name, rounds } of resume ? entries : []) {
    const result = readResult(name);
    if (result?.commit === commit && result.machine === machine && result.rounds === rounds) saved.set(name, result);
  }

  const measureRun = async ({ name, only, rounds, seconds, packages }: PlanEntry): Promise<void> => {
    const bench = getBenchmark(name);
    // Discard the versions that a failed benchmark has recorded.
    takeVersions();
    const rows = await measureCases(bench, { rounds, only, scale: { ms: seconds * 1000 } });
    const earlier = saved.get(name);
    const packageVersions = Object.fromEntries(packages.map((each) => [each, readPackageVersion(each)]));
    const result: Result = {
      ...{ name: bench.name, settings: bench.settings, commit, machine },
      versions: { Node: process.versions.node, ...takeVersions(), ...packageVersions },
      ...{ seconds, runs: (earlier?.runs ?? 0) + 1, rounds, better: bench.better },
      rows: earlier ? appendRounds(earlier.rows, rows) : rows,
    };
    saved.set(name, result);
    writeResult(name, result);
    formatFiles([getResultFile(name)]);
    printSamples(result.rows, bench, false);
  };

  return scheduleRuns(entries)
    .filter(({ entry, run }) => run > (saved.get(entry.name)?.runs ?? 0))
    .map(({ entry }) => ({ name: entry.name, run: () => measureRun(entry) }));
}
