import { spawnSync } from 'node:child_process';
import { judge, readMutants } from '../../../scripts/support/mutants.mjs';

const MUTANT = { spec: 'test/x.spec.ts', pattern: 'R01 (it counts) … two' };

const spec = (...tests: object[]) => ({
  name: '/tmp/copy/test/x.spec.ts',
  message: '  Cannot find module\n  more',
  assertionResults: tests,
});

const test = (status: string, fullName = 'x R01 (it counts) to two', failureMessages: string[] = []) => ({
  status,
  fullName,
  failureMessages,
});

const TIME_OUT = 'thrown: "Exceeded timeout of 30000 ms for a test.';

describe('a mutant', () => {
  it.each([
    ['a test of its killer fails', true, '1 of 2 red', [test('passed'), test('failed', undefined, ['expect …'])]],
    ['its killer stays green', false, 'survived', [test('passed')]],
    ['another test fails', false, 'survived', [test('passed'), test('failed', 'x R01 (it counts) to three')]],
    ['no test has the name', false, 'no test has that name', [test('pending'), test('failed', 'x R02')]],
    ['its test runs out of time', false, 'its test only ran out of time', [test('failed', undefined, [TIME_OUT])]],
    ['the spec cannot be loaded', false, 'the spec did not run: Cannot find module', []],
  ])('when %s: killed is %s', (_what, isKilled, why, tests) => {
    expect(judge({ testResults: [spec(...tests)] }, MUTANT)).toEqual({ isKilled, why });
  });

  it('applies to the code as it is', () => {
    const unfit = readMutants().filter(({ patch }) => spawnSync('git', ['apply', '--check', patch]).status !== 0);
    expect(unfit.map(({ name }) => name)).toEqual([]);
  });
});
