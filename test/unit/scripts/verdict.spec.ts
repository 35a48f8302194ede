import { failure, outcomeOf, verdict } from '../../../scripts/support/verdict.mjs';

const verdictOn = (runs: Parameters<typeof outcomeOf>[0][], options = {}) =>
  verdict(runs.map((one) => outcomeOf(one, options)));

const results = (counts: Record<string, number>) => ({
  numPassedTests: 0,
  numFailedTests: 0,
  numRuntimeErrorTestSuites: 0,
  numPendingTests: 0,
  numTodoTests: 0,
  ...counts,
  testResults: [{ assertionResults: [{ status: 'pending', fullName: 'a skipped test' }] }],
});

const run = (code: number, counts: Record<string, number>) => ({ code, results: results(counts) });

const NO_RETRIES = 'Retries and excused checks after a machine stall: 0';

describe('the verdict of npm test', () => {
  it('is green when every test passed', () => {
    expect(verdictOn([run(0, { numPassedTests: 7 })])).toEqual({
      lines: [NO_RETRIES, '7 passed, 0 failed'],
      exitCode: 0,
    });
  });

  it.each([
    ['a failed test', 1, { numPassedTests: 6, numFailedTests: 1 }, '6 passed, 1 failed'],
    ['a spec that does not load', 1, { numPassedTests: 6, numRuntimeErrorTestSuites: 1 }, '6 passed, 1 failed'],
    ['a skipped test', 0, { numPassedTests: 6, numPendingTests: 1 }, '6 passed, 0 failed'],
    ['a test to be written', 0, { numPassedTests: 6, numTodoTests: 1 }, '6 passed, 0 failed'],
    ['no test at all', 0, {}, '0 passed, 0 failed'],
    ['Jest itself', 1, { numPassedTests: 7 }, '7 passed, 0 failed'],
  ])('is red on %s', (_reason, code, counts, last) => {
    const { lines, exitCode } = verdictOn([run(code, counts)]);
    expect([lines.at(-1), exitCode]).toEqual([last, 1]);
  });

  it('is about all runs together', () => {
    const green = run(0, { numPassedTests: 7 });
    expect(verdictOn([green, green])).toEqual({ lines: [NO_RETRIES, '14 passed, 0 failed'], exitCode: 0 });
    const red = run(1, { numPassedTests: 6, numFailedTests: 1 });
    for (const runs of [
      [green, red],
      [red, green],
    ])
      expect(verdictOn(runs)).toEqual({ lines: [NO_RETRIES, '13 passed, 1 failed'], exitCode: 1 });
  });

  it('is red where a run was interrupted', () => {
    const { lines, exitCode } = verdictOn([run(0, { numPassedTests: 7 }), { code: 0, results: undefined }]);
    expect([lines, exitCode]).toEqual([['The specs were interrupted.', NO_RETRIES, '7 passed, 1 failed'], 1]);
  });

  it('does not count tests that were left out by their names', () => {
    const { lines, exitCode } = verdictOn([run(0, { numPassedTests: 1, numPendingTests: 9 })], { filtersByName: true });
    expect([lines, exitCode]).toEqual([[NO_RETRIES, '1 passed, 0 failed'], 0]);
  });

  it('repeats what has failed, just before the count', () => {
    const testResults = [
      { name: 'green.spec.ts', status: 'passed', message: '' },
      { name: 'red.spec.ts', status: 'failed', message: '● a test\nExpected: 4' },
    ];
    const { lines } = verdictOn([{ code: 1, results: { ...results({ numFailedTests: 1 }), testResults } }]);
    expect(lines).toEqual(['✗ red.spec.ts', '● a test', 'Expected: 4', NO_RETRIES, '0 passed, 1 failed']);
  });

  it('counts and lists the retries of all runs before the last line', () => {
    const runs = ['a.spec.ts: late', 'b.spec.ts: slow'].map((retry) => ({
      ...run(0, { numPassedTests: 1 }),
      retries: [retry],
    }));
    expect(verdictOn(runs)).toEqual({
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
    expect(verdict([failure('✗ format'), outcomeOf(run(0, { numPassedTests: 7 }))])).toEqual({
      lines: ['✗ format', NO_RETRIES, '7 passed, 1 failed'],
      exitCode: 1,
    });
  });

  it('names what was skipped', () => {
    expect(verdictOn([run(0, { numPassedTests: 1, numPendingTests: 1 })]).lines).toContain('  a skipped test');
  });
});
