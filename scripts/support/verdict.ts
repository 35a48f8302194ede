import { describeLeftOut } from './versions.ts';

const LINES_PER_FAILURE = 20;

/**
 * @typedef {object} Outcome The result of one stage, or of several together.
 * @property {number} passed
 * @property {number} failed
 * @property {string[]} problems lines to print before the total; any problem fails the command
 * @property {string[]} retries one line for each retry, or run with excused checks, after a machine stall
 * @property {string[]} [versions] the versions that its specs tested
 */

/** @returns {Outcome} a stage that failed without test results, which counts as one failure */
export const failure = (problem) => ({ passed: 0, failed: 1, problems: [problem], retries: [] });

/**
 * Evaluates a Jest run. A spec file that does not load, a skipped test and an empty run all fail the command. With
 * `filtersByName`, skipped tests are expected.
 *
 * @param {{ code: number, results?: any, retries?: string[] }} run `results` is Jest's JSON output
 * @returns {Outcome}
 */
export function evaluateRun({ code, results, retries = [] }, { filtersByName = false } = {}) {
  if (!results) return { ...failure('The specs were interrupted.'), retries };
  const passed = results.numPassedTests;
  const failed = results.numFailedTests + results.numRuntimeErrorTestSuites;
  // Failures are repeated at the end, because long logs are often truncated.
  const problems = results.testResults
    .filter(({ status }) => status === 'failed')
    .flatMap(({ name, message }) => [`✗ ${name}`, ...message.split('\n').slice(0, LINES_PER_FAILURE)]);
  const skipped = results.numPendingTests + results.numTodoTests;
  if (skipped > 0 && !filtersByName) {
    const tests = results.testResults.flatMap(({ assertionResults }) => assertionResults);
    const names = tests.filter(({ status }) => ['pending', 'todo'].includes(status)).map(({ fullName }) => fullName);
    problems.push(`${skipped} skipped, and no test may be skipped:`, ...names.map((name) => `  ${name}`));
  }
  if (passed + failed === 0) problems.push('No test ran.');
  if (code !== 0 && failed === 0) problems.push(`Jest exited with code ${code}.`);
  return { passed, failed, problems, retries };
}

/**
 * Adds up outcomes. The last of the returned lines is the total.
 *
 * @param {Outcome[]} outcomes
 */
export function verdict(outcomes) {
  const sum = (field) => outcomes.reduce((total, outcome) => total + outcome[field], 0);
  const [problems, retries] = ['problems', 'retries'].map((field) => outcomes.flatMap((outcome) => outcome[field]));
  const versions = outcomes.flatMap((outcome) => outcome.versions ?? []);
  const lines = [
    ...problems,
    ...(versions.length > 0 ? [describeLeftOut(versions)] : []),
    `Retries and excused checks after a machine stall: ${retries.length}`,
    ...retries.map((retry) => `  ${retry}`),
    `${sum('passed')} passed, ${sum('failed')} failed`,
  ];
  return { lines, exitCode: problems.length + sum('failed') === 0 ? 0 : 1 };
}
