import { spawnSync } from 'node:child_process';
import type { SpecResult, TestResult } from '../../../scripts/support/jest-run.ts';
import { evaluateMutant, readMutants } from '../../../scripts/support/mutants.ts';
import { formatSeedNote } from '../../support/jest/seed-note.mjs';

const MUTANT = { spec: 'test/x.spec.ts', pattern: 'R01 (it counts) … two' };

const spec = (...tests: TestResult[]): SpecResult => ({
  name: '/tmp/copy/test/x.spec.ts',
  message: '  Cannot find module\n  more',
  status: 'failed',
  startTime: 0,
  endTime: 0,
  assertionResults: tests,
});

const test = (status: string, fullName = 'x R01 (it counts) to two', failureMessages: string[] = []) => ({
  status,
  fullName,
  failureMessages,
});

const TIMEOUT_MESSAGES = ['thrown: "Exceeded timeout of 30000 ms for a test.', formatSeedNote(1)];

describe('the mutant runner', () => {
  it.each([
    ['a matching test fails', true, '1 of 2 failed', [test('passed'), test('failed', undefined, ['expect …'])]],
    ['the matching test passes', false, 'survived', [test('passed')]],
    ['only another test fails', false, 'survived', [test('passed'), test('failed', 'x R01 (it counts) to three')]],
    ['no test matches', false, 'no test matches the pattern', [test('pending'), test('failed', 'x R02')]],
    ['the matching test times out', false, 'the test only timed out', [test('failed', undefined, TIMEOUT_MESSAGES)]],
    ['the spec cannot be loaded', false, 'the spec did not run: Cannot find module', []],
  ])('when %s, reports isKilled as %s', (_case, isKilled, reason, tests) => {
    expect(evaluateMutant({ testResults: [spec(...tests)] }, MUTANT)).toEqual({ isKilled, reason });
  });

  it('can apply every patch to the current code', () => {
    const stale = readMutants().filter(({ patch }) => spawnSync('git', ['apply', '--check', patch]).status !== 0);
    expect(stale.map(({ name }) => name)).toEqual([]);
  });
});
