import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './script.mjs';

/** Where the wrong versions of this package are: a patch each, below the words that say what is wrong. */
const FOLDER = 'test/mutation/patches';

const KILLER = /^Killed by: (\S+) -t (.+)$/m;

/** @returns {{ id: string, name: string, patch: string, words: string, spec?: string, pattern?: string }[]} */
export function readMutants() {
  return readdirSync(join(ROOT, FOLDER))
    .filter((file) => file.endsWith('.patch'))
    .sort()
    .map((file) => {
      const name = file.slice(0, -'.patch'.length);
      const [head = ''] = readFileSync(join(ROOT, FOLDER, file), 'utf8').split(/^diff --git /m);
      const [, spec, pattern] = KILLER.exec(head) ?? [];
      const words = head.replace(KILLER, '').trim();
      return { id: name.slice(0, name.indexOf('-')), name, patch: `${FOLDER}/${file}`, words, spec, pattern };
    });
}

/**
 * Pieces of a name, in their order: one that is put together when it is run stands in no source as a whole.
 *
 * @param {string} pattern
 */
export const piecesOf = (pattern) => pattern.split(' … ');

/** As Jest takes it for `-t`: pieces are text, with whatever signs they have. */
export const asRegExp = (pattern) =>
  piecesOf(pattern)
    .map((piece) => piece.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
    .join('.*');

/** Those tests of Jest's JSON result that ran under the name. */
export function testsOf({ testResults }, { spec, pattern }) {
  const name = new RegExp(asRegExp(pattern));
  return testResults
    .filter((file) => file.name.endsWith(`/${spec}`))
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ fullName, status }) => name.test(fullName) && (status === 'passed' || status === 'failed'));
}

const TIMED_OUT = /^thrown: "Exceeded timeout/;

/**
 * Whether a mutant is killed by what Jest says of its killer: a test has to fail by what it asserts. A spec that cannot be
 * loaded, a name that no test has and a test that only ran out of time kill nothing.
 */
export function judge(results, mutant) {
  const broken = results.testResults.find(({ assertionResults }) => assertionResults.length === 0);
  if (broken) return { isKilled: false, why: `the spec did not run: ${firstLine(broken.message)}` };
  const tests = testsOf(results, mutant);
  if (tests.length === 0) return { isKilled: false, why: 'no test has that name' };
  const red = tests.filter(({ status }) => status === 'failed');
  if (red.length === 0) return { isKilled: false, why: 'survived' };
  const seen = red.filter(({ failureMessages }) => !failureMessages.every((message) => TIMED_OUT.test(message)));
  if (seen.length === 0) return { isKilled: false, why: 'its test only ran out of time' };
  return { isKilled: true, why: `${seen.length} of ${tests.length} red` };
}

const firstLine = (message) => message.trim().split('\n', 1)[0];
