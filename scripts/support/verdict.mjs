const LINES_OF_A_FAILURE = 20;

/**
 * What the runs of Jest mean for `npm test`: the lines to print, the count last, and the exit code. Each run has Jest's exit code and its
 * own JSON result, if it came so far. A spec file that cannot even be loaded counts as a failure; a skipped test and an empty run are
 * failures too. `areChosen`: somebody asked for tests of certain names, and the others do not count.
 */
export function verdict(runs, { areChosen = false } = {}) {
  const results = runs.flatMap((run) => run.results ?? []);
  const sum = (...counts) => results.flatMap((one) => counts.map((count) => one[count])).reduce((a, b) => a + b, 0);
  const interrupted = runs.length - results.length;
  const passed = sum('numPassedTests');
  const failed = sum('numFailedTests', 'numRuntimeErrorTestSuites') + interrupted;
  const skipped = areChosen ? 0 : sum('numPendingTests', 'numTodoTests');
  const lines = failuresIn(results);
  if (interrupted > 0) lines.push('The specs were interrupted.');
  if (skipped > 0) lines.push(`${skipped} skipped: nothing may be skipped silently.`, ...skippedIn(results));
  if (passed + failed === 0) lines.push('No test ran.');
  const retries = runs.flatMap((run) => run.retries ?? []);
  lines.push(`Rounds retried after a machine stall: ${retries.length}`, ...retries.map((retry) => `  ${retry}`));
  lines.push(`${passed} passed, ${failed} failed`);
  const code = runs.find((run) => run.code !== 0)?.code ?? 0;
  const green = code === 0 && failed === 0 && skipped === 0 && passed > 0;
  return { lines, exitCode: green ? 0 : code || 1 };
}

/**
 * Failures are repeated at the end, because a long log is often cut.
 *
 * @returns {string[]}
 */
function failuresIn(results) {
  const files = results.flatMap(({ testResults }) => testResults).filter(({ status }) => status === 'failed');
  return files.flatMap(({ name, message }) => [`✗ ${name}`, ...message.split('\n').slice(0, LINES_OF_A_FAILURE)]);
}

function skippedIn(results) {
  const tests = results.flatMap(({ testResults }) => testResults).flatMap(({ assertionResults }) => assertionResults);
  return tests.filter(({ status }) => status === 'pending' || status === 'todo').map(({ fullName }) => `  ${fullName}`);
}
