import { CPU_WATCHER } from '../history/event.js';
import type { RuleName } from './rule.js';
import { violatedRules, late, type Script, started } from './script.fixture.js';

describe('the blocking rule', () => {
  it.each<[string, RuleName[], Script]>([
    [
      'event loops that are repeatedly blocked by CPU work',
      ['blocking'],
      [
        [0, 'A', started],
        [0, 'B', started],
        ...[1, 2, 3, 4, 5].map((n): Script[number] => [n * 100, n % 2 ? 'A' : 'B', late(70, 60)]),
      ],
    ],
    [
      'a single long block, whether the process computes or sleeps',
      ['blocking', 'blocking'],
      [
        [0, 'A', started],
        [300, 'A', late(160, 151)],
        [1_900, 'A', late(1_100, 1, 20)],
      ],
    ],
  ])('reports %s', (_, rules, script) => {
    expect(violatedRules(script)).toEqual(rules);
  });

  it.each<[string, Script]>([
    [
      'a delay during startup, a delay while other processes use the CPU, and a single short block',
      [
        [60, 'A', started],
        [80, 'A', late(70, 60)],
        [200, 'A', late(100, 30)],
        [300, 'A', late(100, 30)],
        [400, 'A', late(100, 60)],
        [1_900, 'A', late(1_400, 10, 380)],
      ],
    ],
    [
      'delays while the CPU was unavailable, whether the process was running or sleeping',
      [
        [0, 'A', started],
        [300, `${CPU_WATCHER} 0`, late(200)],
        [301, 'A', late(210, 205)],
        [1_900, `${CPU_WATCHER} 1`, late(1_200)],
        [1_901, 'A', late(1_210, 1, 1)],
      ],
    ],
  ])('accepts %s', (_, script) => {
    expect(violatedRules(script)).toEqual([]);
  });
});
