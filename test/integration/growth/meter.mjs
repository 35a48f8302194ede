// Measures the built package in a child process that has --expose-gc.
import { Session } from 'node:inspector';

const session = new Session();
session.connect();

/** A session in the same thread replies synchronously. */
function post(method, parameters) {
  let outcome;
  session.post(method, parameters, (error, result) => (outcome = { error, result }));
  if (outcome.error) throw outcome.error;
  return outcome.result;
}

// Only code that is loaded after this line has counters for its blocks.
post('Profiler.enable');
post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });

/** Returns how many functions and blocks of the package have run since the last call. */
export function countOperations() {
  const scripts = post('Profiler.takePreciseCoverage').result.filter(({ url }) => /\/dist\/(lib|compiled)\//.test(url));
  const ranges = scripts.flatMap(({ functions }) => functions).flatMap((entry) => entry.ranges);
  return ranges.reduce((sum, { count }) => sum + count, 0);
}

export function measureHeap() {
  globalThis.gc();
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}
