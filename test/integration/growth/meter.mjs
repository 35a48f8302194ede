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

/**
 * Returns the package's work since the last call: for each function, how often its most frequent block has run. A sum over
 * all blocks would be unstable. V8 omits a block that has the count of its parent, so one timer that takes a rare branch
 * would add the counts of all other calls again.
 */
export function countOperations() {
  const scripts = post('Profiler.takePreciseCoverage').result.filter(({ url }) => /\/dist\/(lib|compiled)\//.test(url));
  const functions = scripts.flatMap((script) => script.functions);
  return functions.reduce((sum, { ranges }) => sum + Math.max(...ranges.map(({ count }) => count)), 0);
}

export function measureHeap() {
  globalThis.gc();
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}
