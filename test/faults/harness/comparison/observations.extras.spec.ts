import { hasOverlap, longestStandstill, type ObservedHold } from './observations.js';

const holds = (...checks: number[][]): ObservedHold[] => checks.map((times, slot) => ({ slot, checks: times }));

describe('the measurements of the library comparison', () => {
  it('finds no overlap between consecutive holders, or with a holder that was told before its first access', () => {
    expect(hasOverlap(holds([30, 40], [], [10, 20]))).toBe(false);
  });

  it('finds an overlap when an earlier holder passes a check after a later holder has begun', () => {
    expect(hasOverlap(holds([10, 90], [30, 40], [50, 60]))).toBe(true);
  });

  it('measures the longest standstill, including one that lasts until the end', () => {
    expect(longestStandstill(holds([0, 110], [170, 180]), 100, 200)).toBe(60);
    expect(longestStandstill(holds([0, 110]), 100, 200)).toBe(90);
  });
});
