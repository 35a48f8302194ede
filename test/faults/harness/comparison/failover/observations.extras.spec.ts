import { countSecondHolders, findFlaw, type KeyHold, summarize } from './observations.js';

const hold = (key: string, checks: number[], slot = 0): KeyHold => ({ slot, key, checks });
const TIMELINE = { startedAt: 100, demotedAt: 200, endedAt: 300 };

describe('the count of second holders', () => {
  it.each([
    ['consecutive holders', 0, [hold('a', [30, 40]), hold('a', [10, 20])]],
    ['simultaneous holders of different keys', 0, [hold('a', [10, 40]), hold('b', [20, 30])]],
    ['a holder that was notified before it began to work', 0, [hold('a', [10, 40]), hold('a', [])]],
    ['an overlap', 1, [hold('a', [30, 50]), hold('a', [10, 40])]],
    ['two short holds during a long one', 2, [hold('a', [10, 90]), hold('a', [20, 30]), hold('a', [40, 50])]],
    ['three simultaneous holders', 2, [hold('a', [10, 90]), hold('a', [20, 80]), hold('a', [30, 70])]],
  ])('for %s is %i', (_, expected, holds) => {
    expect(countSecondHolders(holds)).toBe(expected);
  });
});

describe('the outcome of a round', () => {
  it('has the longest gap between grants, even if a holder works during it', () => {
    const holds = [{ ...hold('a', [110, 180, 240]), wasTold: true }, hold('a', [230, 260])];
    expect(summarize(holds, TIMELINE)).toEqual({ grants: 2, secondHolders: 1, notifiedHolders: 1, longestGapMs: 120 });
  });
});

describe('a round', () => {
  const before = [0, 1, 2].map((slot) => hold(`key-${slot}`, [10, 20], slot));
  const after = [0, 1, 2].map((slot) => hold(`key-${slot}`, [210, 220], slot));

  it('is valid if a second holder appears only after the failover has begun', () => {
    const holds = [...before, hold('a', [90, 160]), hold('a', [150]), ...after];
    expect(findFlaw(holds, TIMELINE, false)).toBeUndefined();
    expect(findFlaw(holds, TIMELINE, true)).toBeUndefined();
  });

  it.each([
    ['no lock before', [...before.slice(1), ...after]],
    ['no lock after', [...before, hold('a', [190, 250]), ...after.slice(1)]],
    ['a second holder before', [...before, hold('key-0', [15]), ...after]],
  ])('is invalid with %s the failover', (flaw, holds) => {
    expect(findFlaw(holds, TIMELINE, false)).toContain(flaw);
  });

  it('is invalid if the control looks safe', () => {
    expect(findFlaw([...before, ...after], TIMELINE, true)).toBe('the control had no second holder');
  });
});
