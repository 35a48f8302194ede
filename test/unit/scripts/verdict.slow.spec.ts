import type { SpecResult } from '../../../scripts/support/jest-run.ts';
import { failure, evaluateRun, verdict } from '../../../scripts/support/verdict.ts';

const evaluate = (runs: Parameters<typeof evaluateRun>[0][], options = {}) =>
  verdict(runs.map((jestRun) => evaluateRun(jestRun, options)));

const SPEC: SpecResult = {
  name: 'a.spec.ts',
  status: 'passed',
  message: '',
  startTime: 0,
  endTime: 0,
  assertionResults: [],
};

const results = (counts: Record<string, number>) => ({
  numPassedTests: 0,
  numFailedTests: 0,
  numRuntimeErrorTestSuites: 0,
  numPendingTests: 0,
  numTodoTests: 0,
  ...counts,
  testResults: [
    { ...SPEC, assertionResults: [{ status: 'pending', fullName: 'a skipped test', failureMessages: [] }] },
  ],
});

const run = (code: number, counts: Record<string, number>) => ({ code, results: results(counts) });

const NO_RETRIES = 'Retries and excused checks after a machine stall: 0';

describe('the verdict of npm test', () => {
  it('passes when every test passed', () => {
    expect(evaluate([run(0, { numPassedTests: 7 })])).toEqual({
      lines: [NO_RETRIES, '7 passed, 0 failed'],
      exitCode: 0,
    });
  });

  it.each([
    ['a failed test', 1, { numPassedTests: 6, numFailedTests: 1 }, '6 passed, 1 failed'],
    ['a spec that does not load', 1, { numPassedTests: 6, numRuntimeErrorTestSuites: 1 }, '6 passed, 1 failed'],
    ['a skipped test', 0, { numPassedTests: 6, numPendingTests: 1 }, '6 passed, 0 failed'],
    ['a todo test', 0, { numPassedTests: 6, numTodoTests: 1 }, '6 passed, 0 failed'],
    ['an empty run', 0, {}, '0 passed, 0 failed'],
    ['a non-zero exit code of Jest', 1, { numPassedTests: 7 }, '7 passed, 0 failed'],
  ])('fails on %s', (_reason, code, counts, last) => {
    const { lines, exitCode } = evaluate([run(code, counts)]);
    expect([lines.at(-1), exitCode]).toEqual([last, 1]);
  });

  it('adds up all runs', () => {
    const passing = run(0, { numPassedTests: 7 });
    expect(evaluate([passing, passing])).toEqual({ lines: [NO_RETRIES, '14 passed, 0 failed'], exitCode: 0 });
    const failing = run(1, { numPassedTests: 6, numFailedTests: 1 });
    for (const runs of [
      [passing, failing],
      [failing, passing],
    ])
      expect(evaluate(runs)).toEqual({ lines: [NO_RETRIES, '13 passed, 1 failed'], exitCode: 1 });
  });

  it('fails if a run was interrupted', () => {
    const { lines, exitCode } = evaluate([run(0, { numPassedTests: 7 }), { code: 0, results: undefined }]);
    expect([lines, exitCode]).toEqual([['The specs were interrupted.', NO_RETRIES, '7 passed, 1 failed'], 1]);
  });

  it('ignores tests that a name filter skipped', () => {
    const { lines, exitCode } = evaluate([run(0, { numPassedTests: 1, numPendingTests: 9 })], { filtersByName: true });
    expect([lines, exitCode]).toEqual([[NO_RETRIES, '1 passed, 0 failed'], 0]);
  });

  it('repeats the failures before the total', () => {
    const testResults = [
      { ...SPEC, name: 'green.spec.ts', status: 'passed', message: '' },
      { ...SPEC, name: 'red.spec.ts', status: 'failed', message: '● a test\nExpected: 4' },
    ];
    const { lines } = evaluate([{ code: 1, results: { ...results({ numFailedTests: 1 }), testResults } }]);
    expect(lines).toEqual(['✗ red.spec.ts', '● a test', 'Expected: 4', NO_RETRIES, '0 passed, 1 failed']);
  });

  it('counts and lists the retries of all runs before the last line', () => {
    const runs = ['a.spec.ts: late', 'b.spec.ts: slow'].map((retry) => ({
      ...run(0, { numPassedTests: 1 }),
      retries: [retry],
    }));
    expect(evaluate(runs)).toEqual({
      lines: [
        'Retries and excused checks after a machine stall: 2',
        '  a.spec.ts: late',
        '  b.spec.ts: slow',
        '2 passed, 0 failed',
      ],
      exitCode: 0,
    });
  });

  it('counts a failed check as one failure', () => {
    expect(verdict([failure('✗ format'), evaluateRun(run(0, { numPassedTests: 7 }))])).toEqual({
      lines: ['✗ format', NO_RETRIES, '7 passed, 1 failed'],
      exitCode: 1,
    });
  });

  it('lists the skipped tests', () => {
    expect(evaluate([run(0, { numPassedTests: 1, numPendingTests: 1 })]).lines).toContain('  a skipped test');
  });
});
