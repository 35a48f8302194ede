import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { SEED_NOTE_PREFIX } from '../../test/support/jest/seed-note.mjs';
import { ROOT } from './script.ts';

/** The folder of the mutants. Each is a patch that introduces a bug, preceded by a description of that bug. */
const FOLDER = 'test/mutation/patches';

const KILLED_BY = /^Killed by: (\S+) -t (.+)$/m;

/** @returns {{ id: string, name: string, patch: string, description: string, spec?: string, pattern?: string }[]} */
export function readMutants() {
  return readdirSync(join(ROOT, FOLDER))
    .filter((file) => file.endsWith('.patch'))
    .sort()
    .map((file) => {
      const name = file.slice(0, -'.patch'.length);
      const [head = ''] = readFileSync(join(ROOT, FOLDER, file), 'utf8').split(/^diff --git /m);
      const [, spec, pattern] = KILLED_BY.exec(head) ?? [];
      const description = head.replace(KILLED_BY, '').trim();
      return { id: name.slice(0, name.indexOf('-')), name, patch: `${FOLDER}/${file}`, description, spec, pattern };
    });
}

/**
 * Splits a test name pattern at " … ". A name that is built at run time appears in the source only in pieces.
 *
 * @param {string} pattern
 */
export const splitPattern = (pattern) => pattern.split(' … ');

/** Converts a pattern to a regular expression for Jest's `-t`. The pieces match literally, in order. */
export const toRegExpSource = (pattern) =>
  splitPattern(pattern)
    .map((piece) => piece.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
    .join('.*');

/** Returns the tests in Jest's JSON results that ran and match the mutant's spec and pattern. */
export function findMatchingTests({ testResults }, { spec, pattern }) {
  const name = new RegExp(toRegExpSource(pattern));
  return testResults
    .filter((file) => file.name.endsWith(`/${spec}`))
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ fullName, status }) => name.test(fullName) && (status === 'passed' || status === 'failed'));
}

const TIMED_OUT = /^thrown: "Exceeded timeout/;

const isFailedAssertion = (message) => !TIMED_OUT.test(message) && !message.startsWith(SEED_NOTE_PREFIX);

/**
 * Decides from Jest's results whether a mutant was killed. A matching test must fail an assertion. A spec that does not
 * load, a pattern without a match and a timeout do not count.
 */
export function evaluateMutant(results, mutant) {
  const unloadedSpec = results.testResults.find(({ assertionResults }) => assertionResults.length === 0);
  if (unloadedSpec) return { isKilled: false, reason: `the spec did not run: ${firstLine(unloadedSpec.message)}` };
  const tests = findMatchingTests(results, mutant);
  if (tests.length === 0) return { isKilled: false, reason: 'no test matches the pattern' };
  const failed = tests.filter(({ status }) => status === 'failed');
  if (failed.length === 0) return { isKilled: false, reason: 'survived' };
  const failedAssertions = failed.filter(({ failureMessages }) => failureMessages.some(isFailedAssertion));
  if (failedAssertions.length === 0) return { isKilled: false, reason: 'the test only timed out' };
  return { isKilled: true, reason: `${failedAssertions.length} of ${tests.length} failed` };
}

const firstLine = (message) => message.trim().split('\n', 1)[0];
