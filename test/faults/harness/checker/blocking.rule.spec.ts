import { PROCESSOR } from '../history/event.js';
import type { RuleName } from './rule.js';
import { broken, late, type Script, started } from './script.fixture.js';

describe('(g) the checker, of event loops,', () => {
  it.each<[string, RuleName[], Script]>([
    [
      'event loops that do not turn for work, again and again',
      ['blocking'],
      [
        [0, 'A', started],
        [0, 'B', started],
        ...[1, 2, 3, 4, 5].map((n): Script[number] => [n * 100, n % 2 ? 'A' : 'B', late(70, 60)]),
      ],
    ],
    [
      'one that does not turn for long, for work, or for nothing at all',
      ['blocking', 'blocking'],
      [
        [0, 'A', started],
        [300, 'A', late(160, 151)],
        [1_900, 'A', late(1_100, 1, 20)],
      ],
    ],
  ])('sees %s', (_, rules, script) => {
    expect(broken(script)).toEqual(rules);
  });

  it.each<[string, Script]>([
    [
      'an event loop does not turn while modules are loaded, while others have the processor, or once',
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
      'a processor is taken away with whoever runs there, or with all who sleep',
      [
        [0, 'A', started],
        [300, `${PROCESSOR} 0`, late(200)],
        [301, 'A', late(210, 205)],
        [1_900, `${PROCESSOR} 1`, late(1_200)],
        [1_901, 'A', late(1_210, 1, 1)],
      ],
    ],
  ])('%s', (_, script) => {
    expect(broken(script)).toEqual([]);
  });
});
