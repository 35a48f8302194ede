import { availableParallelism, cpus } from 'node:os';
import { LIBRARIES, OURS } from './contestants/index.js';
import { runFault, type Run } from './laboratory.js';
import { readOptions } from './options.js';
import { showProgress } from './report/progress.js';
import { describe, replayOf } from './report/describe.js';
import { writeReport } from './report/write-report.js';
import { Processors } from './workload/processors.js';

const options = readOptions(process.argv);
const runs: Run[] = [];
const processors = await Processors.watch();
console.log(`Node ${process.version}, ${process.platform}, ${availableParallelism()} of ${cpus().length} processors`);
for (const kind of options.stores) {
  const libraries = options.libraries.filter(
    (name) => LIBRARIES[name]?.stores === 'all' || LIBRARIES[name]?.stores.includes(kind.name),
  );
  const faults = options.faults.filter(({ applies }) => applies(kind));
  if (libraries.length === 0 || faults.length === 0) continue;
  const store = await kind.start();
  try {
    for (const fault of faults) {
      for (const library of libraries) {
        for (const seed of options.seeds) {
          const progress = showProgress(
            `${fault.id} ${fault.name}, ${library} on ${kind.name}, seed ${seed}`,
            options.ms,
          );
          const { ms, processes, leaseMs } = options;
          const run = await runFault({
            store,
            fault,
            processors,
            seed,
            library,
            ms,
            processes,
            leaseMs,
            onProgress: progress.at,
          });
          progress.stop();
          runs.push(run);
          console.log(describe(run));
          if (run.violations.length > 0) console.log(`    again: ${replayOf(run, ms, leaseMs)}`);
        }
      }
    }
  } finally {
    await store.stop();
  }
}
await processors.end();
if (runs.length === 0 && options.faults.length > 0) {
  console.error('error: no store of these can suffer any fault of these.');
  process.exit(2);
}
const broken = runs.filter(({ violations }) => violations.length > 0);
console.log(`${runs.length} runs, ${runs.length - broken.length} kept every rule, ${broken.length} broke one`);
if (options.report) writeReport(runs, options.ms);
process.exitCode = broken.some(({ library }) => library === OURS) ? 1 : 0;
