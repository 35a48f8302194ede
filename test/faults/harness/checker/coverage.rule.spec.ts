import type { HistoryEvent } from '../history/event.js';
import { check } from './check.js';
import type { RuleName } from './rule.js';
import { LEASE_MS } from './script.fixture.js';
import { ineffectivePauses } from './coverage.rule.js';

describe('the coverage rule', () => {
  const injection = (hits: number): HistoryEvent[] => [
    { t: 0, process: 'harness', op: 'fault', phase: 'begin', fault: 'F28' },
    { t: 9, process: 'harness', op: 'fault', phase: 'end', fault: 'F28', hits },
  ];
  const rulesFor = (events: HistoryEvent[], isEvidence?: (event: HistoryEvent) => boolean): RuleName[] =>
    check(events, { leaseMs: LEASE_MS, isEvidence }).violations.map(({ rule }) => rule);
  const isLate = (event: HistoryEvent): boolean => event.op === 'late';

  it('fails a run in which the fault had no effect', () => {
    expect(rulesFor([...injection(0), ...injection(0)], isLate)).toEqual(['coverage']);
  });

  it('accepts evidence from the injection or from the affected workers', () => {
    expect(rulesFor([...injection(0), ...injection(2)], isLate)).toEqual([]);
    expect(rulesFor([...injection(0), { t: 5, process: 'A', op: 'late', ms: 400 }], isLate)).toEqual([]);
  });

  it('is not applied if no effect is required', () => {
    expect(rulesFor(injection(0))).toEqual([]);
  });

  it('fails a run in which 50 pauses produced no stale holder', () => {
    const none = { plainLost: 0, staleRefused: 0, denied: 0 };
    expect(ineffectivePauses({ faults: 50, ...none })).toHaveLength(1);
    expect(ineffectivePauses({ faults: 49, ...none })).toEqual([]);
    for (const counter of Object.keys(none))
      expect(ineffectivePauses({ faults: 50, ...none, [counter]: 1 })).toEqual([]);
  });
});
