import type { Benchmark } from '../support/benchmark.js';
import { measureCases } from '../support/measure.js';
import { printSamples } from '../support/report.js';
import type { Task } from '../support/run-all.js';
import { takeVersions } from '../support/versions.js';
import { describeCommit, describeMachine, formatFiles, readOwnVersion, readPackageVersion } from './environment.js';
import type { PlanEntry } from './plan.js';
import { getResultFile, readResult, writeResult } from './results.js';

interface PageOptions {
  readonly getBenchmark: (name: string) => Benchmark;
  /** Keep the results that are already saved for this version, this commit and this machine. */
  readonly resume: boolean;
}

/** Creates a task for each of the given benchmarks. Each task saves its results when it ends. */
export function createPageTasks(entries: readonly PlanEntry[], { getBenchmark, resume }: PageOptions): Task[] {
  const source = { version: readOwnVersion(), commit: describeCommit(), machine: describeMachine() };

  const isSaved = ({ name, rounds }: PlanEntry): boolean => {
    const result = readResult(name);
    if (result?.rounds !== rounds) return false;
    return result.version === source.version && result.commit === source.commit && result.machine === source.machine;
  };

  const measure = async ({ name, without, rounds, seconds, packages }: PlanEntry): Promise<void> => {
    const bench = omitCases(getBenchmark(name), without);
    const packageVersions = Object.fromEntries(packages.map((each) => [each, readPackageVersion(each)]));

    // Discard the versions that a failed benchmark has recorded.
    takeVersions();
    const rows = await measureCases(bench, { rounds, only: '', scale: { ms: seconds * 1000 } });

    writeResult(name, {
      name: bench.name,
      settings: bench.settings,
      ...source,
      versions: { Node: process.versions.node, ...takeVersions(), ...packageVersions },
      seconds,
      rounds,
      turnMs: bench.turnMs,
      better: bench.better,
      rows,
    });
    formatFiles([getResultFile(name)]);
    printSamples(rows, bench, false);
  };

  return entries
    .filter((entry) => !(resume && isSaved(entry)))
    .map((entry) => ({ name: entry.name, run: () => measure(entry) }));
}

function omitCases(bench: Benchmark, names: readonly string[]): Benchmark {
  const unknown = names.filter((name) => !(name in bench.cases));
  if (unknown.length > 0) throw new Error(`plan.ts leaves out unknown cases: ${unknown.join('; ')}.`);

  const cases = Object.entries(bench.cases).filter(([name]) => !names.includes(name));
  return { ...bench, cases: Object.fromEntries(cases) };
}
