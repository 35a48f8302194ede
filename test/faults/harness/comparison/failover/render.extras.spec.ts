import { CONTENDERS } from './contenders.js';
import { plain, type Procedure, writesPaused } from './procedures.js';
import { renderResults, renderSentence } from './render.js';
import { type FailoverComparison, hasFailed, type Round } from './result.js';

/** @param counts the second holders, in the order of `CONTENDERS` */
function round(procedure: Procedure, ...counts: number[]): Round {
  const outcome = (secondHolders = 0) => ({ grants: 100, secondHolders, notifiedHolders: 0, longestGapMs: 50 });
  return { procedure, versions: {}, outcomes: new Map(CONTENDERS.map(({ name }, i) => [name, outcome(counts[i])])) };
}

const compare = (...rounds: Round[]): FailoverComparison => ({ seed: 1, longestStallMs: 0, rounds });

describe('the results of the failover comparison', () => {
  const comparison = compare(round(plain, 0, 3, 4, 5, 50), round(writesPaused, 0, 1), round(plain, 2, 6, 7, 8, 50));

  it('state the totals of each procedure in the README, also if nestjs-locked had a second holder', () => {
    expect(renderSentence(comparison)).toMatch(/\*\*2 times.* and 9 to 13 times .* or 0 to 1 times/s);
  });

  it('show every round, and name the version and the commit', () => {
    const text = renderResults(comparison, { version: '1.2.3', commit: 'aaaaaaa', lib: 'lib-a', machine: 'a machine' });
    expect(text).toContain('| Verrou | 13 | 5, 8 | 0 | 200 | 50 ms |');
    expect(text).toContain('Measured on version 1.2.3, commit `aaaaaaa`');
  });

  it('fail only for a second holder of nestjs-locked with its defaults', () => {
    expect(hasFailed(comparison)).toBe(true);
    expect(hasFailed(compare(round(writesPaused, 1)))).toBe(true);
    expect(hasFailed(compare(round(plain, 0, 3, 4, 5, 6, 7)))).toBe(false);
  });
});
