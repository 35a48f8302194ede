import { availableParallelism, cpus } from 'node:os';
import { runFault, type Run } from './harness.js';
import { readOptions } from './options.js';
import { showProgress } from './report/progress.js';
import { formatRun, formatReplayCommand } from './report/format-run.js';
import { currentSource, ReportError } from './report/source.js';
import { writeReport } from './report/write-report.js';
import { CpuWatchers } from './workload/cpu-watchers.js';

const options = readOptions(process.argv);
// Read before the runs, so that uncommitted changes are rejected immediately.
const source = options.report && options.faults.length > 0 ? exitOnReportError(2, currentSource) : undefined;
const runs: Run[] = [];
const cpuWatchers = await CpuWatchers.start();
console.log(`Node ${process.version}, ${process.platform}, ${availableParallelism()} of ${cpus().length} CPUs`);
for (const kind of options.backends) {
  const faults = options.faults.filter(({ applies }) => applies(kind));
  if (faults.length === 0) continue;
  const backend = await kind.start();
  try {
    for (const fault of faults) {
      for (const seed of options.seeds) {
        const { ms, processes, leaseMs } = options;
        const progress = showProgress(`${fault.id} ${fault.name} on ${kind.name}, seed ${seed}`, ms);
        const run = await runFault({
          backend,
          fault,
          cpuWatchers,
          seed,
          ms,
          processes,
          leaseMs,
          onProgress: progress.at,
        });
        progress.stop();
        runs.push(run);
        console.log(formatRun(run));
        if (run.violations.length > 0) console.log(`    To reproduce: ${formatReplayCommand(run, ms, leaseMs)}`);
      }
    }
  } finally {
    await backend.stop();
  }
}
await cpuWatchers.stop();
if (runs.length === 0 && options.faults.length > 0) {
  console.error('error: none of the selected faults applies to the selected backends. See docs/reference/faults.md.');
  process.exit(2);
}
const failed = runs.filter(({ violations }) => violations.length > 0).length;
const limited = runs.filter(({ violations, hasKnownLimit }) => violations.length === 0 && hasKnownLimit).length;
const stallExcuses = runs.reduce((sum, run) => sum + run.stallExcuses, 0);
console.log(`Timing checks excused by machine stalls: ${stallExcuses}`);
console.log(
  `${runs.length} runs: ${runs.length - failed - limited} passed, ${limited} with a known limit, ${failed} failed`,
);
if (options.report) exitOnReportError(1, () => writeReport(source && { runs, ms: options.ms, source }));
process.exitCode = failed > 0 ? 1 : 0;

function exitOnReportError<T>(exitCode: number, step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    console.error(`error: ${error.message}`);
    process.exit(exitCode);
  }
}
