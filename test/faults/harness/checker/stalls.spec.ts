import { HARNESS, CPU_WATCHER } from '../history/event.js';
import type { RuleName } from './rule.js';
import {
  requested,
  asserted,
  violatedRules,
  granted,
  late,
  lost,
  rejected,
  type Script,
  verdict,
} from './script.fixture.js';
import { MAX_STALL_EXCUSES } from './stalls.js';

describe('a machine stall', () => {
  const lostLease = (evidence: Script[number]): Script => [
    [1, 'A', granted('a', '5', 300)],
    evidence,
    [290, 'A', lost('a', 300)],
  ];
  const lateTimeouts = (count: number): Script => {
    const calls = Array.from({ length: count }, (_, i) => `call-${i}`);
    return [
      ...calls.map((call): Script[number] => [0, 'A', requested(call, 100)]),
      [500, 'A', late(400, 0, 400)],
      ...calls.map((call): Script[number] => [500, 'A', rejected(call, 'LOCK_TIMEOUT')]),
    ];
  };

  it.each<[string, Script[number]]>([
    ['the kernel', [280, 'A', late(200, 1, 199)]],
    ['the harness process', [280, HARNESS, late(200)]],
    ['a CPU watcher', [280, `${CPU_WATCHER} 0`, late(200)]],
  ])('excuses a lost lease, and is counted, if %s measured it', (_, evidence) => {
    const { violations, stallExcuses } = verdict(lostLease(evidence), { isHarmless: true });
    expect([violations, stallExcuses]).toEqual([[], 1]);
  });

  it.each<[string, Script[number]]>([
    ['computed', [280, 'A', late(200, 200, 0)]],
    ['slept', [280, 'A', late(200, 0, 0)]],
  ])('is not assumed if the worker itself %s', (_, evidence) => {
    expect(violatedRules(lostLease(evidence), { isHarmless: true })).toEqual(['loss']);
  });

  it('never excuses a safety violation', () => {
    const script: Script = [
      [1, 'A', granted('a', '6', 300)],
      [20, 'B', granted('b', '5', 320)],
      [301, 'A', asserted('a', 301, 300)],
      ...['A', 'B', HARNESS, `${CPU_WATCHER} 0`].map((name): Script[number] => [400, name, late(400, 0, 400)]),
    ];
    expect(violatedRules(script)).toEqual<RuleName[]>(['overlap', 'tokens', 'assert']);
  });

  it('excuses a limited number of checks in one run', () => {
    expect(violatedRules(lateTimeouts(MAX_STALL_EXCUSES))).toEqual([]);
    expect(violatedRules(lateTimeouts(MAX_STALL_EXCUSES + 1))).toEqual(['stalls']);
    expect(violatedRules(lateTimeouts(MAX_STALL_EXCUSES), { stallExcuses: 1 })).toEqual(['stalls']);
  });

  it('is not counted if the delay is the injected fault', () => {
    expect(verdict(lateTimeouts(3), { blocksLoops: true })).toMatchObject({ violations: [], stallExcuses: 0 });
  });
});
