import type { JestRun } from './jest-run.ts';
import { describeLeftOut } from './versions.ts';

const LINES_PER_FAILURE = 20;

/** The result of one stage, or of several together. */
export interface Outcome {
  readonly passed: number;
  readonly failed: number;
  /** Lines to print before the total. Any problem fails the command. */
  readonly problems: string[];
  /** One line for each retry, or run with excused checks, after a machine stall. */
  readonly retries: string[];
  /** The versions that its specs tested. */
  readonly versions?: string[];
}

/** Returns the outcome of a stage that failed without test results, which counts as one failure. */
export const failure = (problem: string): Outcome => ({ passed: 0, failed: 1, problems: [problem], retries: [] });

/**
 * Evaluates a Jest run. A spec file that does not load, a skipped test and an empty run all fail the command. With
 * `filtersByName`, skipped tests are expected.
 */
export function evaluateRun({ code, results, retries = [] }: JestRun, { filtersByName = false } = {}): Outcome {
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

/** Adds up outcomes. The last of the returned lines is the total. */
export function verdict(outcomes: Outcome[]): { lines: string[]; exitCode: number } {
  const sum = (field: 'passed' | 'failed') => outcomes.reduce((total, outcome) => total + outcome[field], 0);
  const problems = outcomes.flatMap((outcome) => outcome.problems);
  const retries = outcomes.flatMap((outcome) => outcome.retries);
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
