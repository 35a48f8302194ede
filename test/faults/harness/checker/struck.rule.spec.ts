import type { HistoryEvent } from '../history/event.js';
import { check } from './check.js';
import type { RuleName } from './rule.js';
import { LEASE_MS } from './script.fixture.js';
import { pausesInVain } from './struck.rule.js';

describe('whether the fault struck', () => {
  const bout = (struck: number): HistoryEvent[] => [
    { t: 0, process: 'laboratory', op: 'fault', phase: 'begin', fault: 'F28' },
    { t: 9, process: 'laboratory', op: 'fault', phase: 'end', fault: 'F28', struck },
  ];
  const rulesOf = (events: HistoryEvent[], isShownBy?: (event: HistoryEvent) => boolean): RuleName[] =>
    check(events, { leaseMs: LEASE_MS, isShownBy }).violations.map(({ rule }) => rule);
  const isLate = (event: HistoryEvent): boolean => event.op === 'late';

  it('a run is void in which it struck nobody', () => {
    expect(rulesOf([...bout(0), ...bout(0)], isLate)).toEqual(['void']);
  });

  it('takes the word of the nemesis, or of those who were struck', () => {
    expect(rulesOf([...bout(0), ...bout(2)], isLate)).toEqual([]);
    expect(rulesOf([...bout(0), { t: 5, process: 'A', op: 'late', ms: 400 }], isLate)).toEqual([]);
  });

  it('says nothing where nothing was to strike', () => {
    expect(rulesOf(bout(0))).toEqual([]);
  });

  it('many pauses are void in which nobody came too late', () => {
    const none = { plainLost: 0, staleRefused: 0, denied: 0 };
    expect(pausesInVain({ faults: 50, ...none })).toHaveLength(1);
    expect(pausesInVain({ faults: 49, ...none })).toEqual([]);
    for (const one of Object.keys(none)) expect(pausesInVain({ faults: 50, ...none, [one]: 1 })).toEqual([]);
  });
});
