import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { SEED_NOTE_PREFIX } from '../../test/support/jest/seed-note.mjs';
import type { JestResults, TestResult } from './jest-run.ts';
import { ROOT, ScriptError } from './script.ts';

/** The test that must fail with a mutant. */
export interface KillingTest {
  readonly spec: string;
  readonly pattern: string;
}

export interface Mutant extends KillingTest {
  readonly id: string;
  readonly name: string;
  /** The path of the patch, relative to the repository. */
  readonly patch: string;
  readonly description: string;
}

export interface Evaluation {
  readonly isKilled: boolean;
  readonly reason: string;
}

type SpecResults = Pick<JestResults, 'testResults'>;

/** The folder of the mutants. Each is a patch that introduces a bug, preceded by a description of that bug. */
const FOLDER = 'test/mutation/patches';

const KILLED_BY = /^Killed by: (\S+) -t (.+)$/m;

/** @throws ScriptError if a patch does not name its test */
export function readMutants(): Mutant[] {
  return readdirSync(join(ROOT, FOLDER))
    .filter((file) => file.endsWith('.patch'))
    .sort()
    .map((file) => {
      const name = file.slice(0, -'.patch'.length);
      const [head = ''] = readFileSync(join(ROOT, FOLDER, file), 'utf8').split(/^diff --git /m);
      const [, spec, pattern] = KILLED_BY.exec(head) ?? [];
      if (!spec || !pattern) throw new ScriptError(`${FOLDER}/${file} needs a line "Killed by: <spec> -t <name>".`);
      const description = head.replace(KILLED_BY, '').trim();
      return { id: name.slice(0, name.indexOf('-')), name, patch: `${FOLDER}/${file}`, description, spec, pattern };
    });
}

/** Splits a test name pattern at " … ". A name that is built at run time appears in the source only in pieces. */
export const splitPattern = (pattern: string) => pattern.split(' … ');

/** Converts a pattern to a regular expression for Jest's `-t`. The pieces match literally, in order. */
export const toRegExpSource = (pattern: string) =>
  splitPattern(pattern)
    .map((piece) => piece.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
    .join('.*');

/** Returns the tests in Jest's JSON results that ran and match the mutant's spec and pattern. */
export function findMatchingTests({ testResults }: SpecResults, { spec, pattern }: KillingTest): TestResult[] {
  const name = new RegExp(toRegExpSource(pattern));
  return testResults
    .filter((file) => file.name.endsWith(`/${spec}`))
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ fullName, status }) => name.test(fullName) && (status === 'passed' || status === 'failed'));
}

const TIMED_OUT = /^thrown: "Exceeded timeout/;

const isFailedAssertion = (message: string) => !TIMED_OUT.test(message) && !message.startsWith(SEED_NOTE_PREFIX);

/**
 * Decides from Jest's results whether a mutant was killed. A matching test must fail an assertion. A spec that does not
 * load, a pattern without a match and a timeout do not count.
 */
export function evaluateMutant(results: SpecResults, mutant: KillingTest): Evaluation {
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

const firstLine = (message: string) => message.trim().split('\n', 1)[0] ?? '';
