import { HARNESS, CPU_WATCHER } from '../history/event.js';
import {
  requested,
  violatedRules,
  closing,
  granted,
  aborted,
  late,
  lost,
  releaseFailed,
  releasing,
  rejected,
  type Script,
} from './script.fixture.js';

describe('the errors rule', () => {
  it.each<[string, string, Script]>([
    ['LOCK_BUSY for a call that waits', 'LOCK_BUSY', [[0, 'A', requested('a', 100)]]],
    ['LOCK_TIMEOUT before the wait timeout', 'LOCK_TIMEOUT', [[50, 'A', requested('a', 100)]]],
    ['LOCK_TIMEOUT for a call that does not wait', 'LOCK_TIMEOUT', [[0, 'A', requested('a')]]],
    ['LOCK_ABORTED without an abort', 'LOCK_ABORTED', [[0, 'A', requested('a', 100)]]],
    ['LOCK_LOST without a reported loss', 'LOCK_LOST', [[0, 'A', requested('a', 100)]]],
    [
      'LOCK_SHUTDOWN while only another process is closing',
      'LOCK_SHUTDOWN',
      [
        [0, 'A', requested('a', 100)],
        [1, 'B', closing],
      ],
    ],
    ['an unwrapped driver error', 'ECONNRESET', [[0, 'A', requested('a', 100)]]],
  ])('reports %s', (_, code, script) => {
    expect(violatedRules([...script, [101, 'A', rejected('a', code)]])).toEqual(['errors']);
  });

  it.each<[string, Script]>([
    ['LOCK_BUSY', [[100, 'A', requested('a')]]],
    ['LOCK_TIMEOUT', [[0, 'A', requested('a', 100)]]],
    [
      'LOCK_ABORTED',
      [
        [80, 'A', requested('a', 100)],
        [95, 'A', aborted('a')],
      ],
    ],
    [
      'LOCK_LOST',
      [
        [0, 'A', requested('a', 100)],
        [1, 'A', granted('a', '5', 80)],
        [50, 'A', lost('a', 80)],
      ],
    ],
    [
      'LOCK_SHUTDOWN',
      [
        [90, 'A', requested('a', 100)],
        [95, 'A', closing],
      ],
    ],
    ['LOCK_BACKEND', [[90, 'A', requested('a', 100)]]],
  ])('accepts %s if its cause occurred', (code, script) => {
    expect(violatedRules([...script, [101, 'A', rejected('a', code)]])).toEqual([]);
  });

  it('reports a timeout on a free key under a harmless fault', () => {
    const waits = (from: number): Script => [
      [from, 'A', requested('a', 100)],
      [from + 100, 'A', rejected('a', 'LOCK_TIMEOUT')],
    ];
    const held: Script = [
      [0, 'B', requested('b', 100)],
      [1, 'B', granted('b', '5', 300)],
      [50, 'B', releasing('b', 300)],
    ];
    const rulesFor = (from: number): string[] => violatedRules([...held, ...waits(from)], { isHarmless: true });
    expect([rulesFor(60), rulesFor(400)]).toEqual([[], ['errors']]);
  });

  it('reports LOCK_BACKEND under a harmless fault, unless the machine stalled', () => {
    const rulesFor = (...between: Script): string[] => {
      const script: Script = [[1, 'A', requested('a', 100)], ...between, [101, 'A', rejected('a', 'LOCK_BACKEND')]];
      return violatedRules(script, { isHarmless: true });
    };
    expect(rulesFor()).toEqual(['errors']);
    // The harness process stalled, or a CPU was unavailable. The server may have stalled too.
    expect(rulesFor([100, HARNESS, late(51)])).toEqual([]);
    expect(rulesFor([100, `${CPU_WATCHER} 1`, late(51)])).toEqual([]);
  });

  it.each<[string, boolean, string[]]>([
    ['LOCK_BACKEND', false, []],
    ['LOCK_BACKEND', true, ['errors']],
    ['LOCK_LOST', false, ['errors']],
  ])(
    'only lets a release fail with LOCK_BACKEND under a harmful fault: %s, harmless: %s',
    (code, isHarmless, rules) => {
      const script: Script = [
        [0, 'A', requested('a', 100)],
        [1, 'A', granted('a', '5', 300)],
        [50, 'A', releaseFailed('a', code)],
        [60, 'A', lost('a', 300)],
      ];
      expect(violatedRules(script, { isHarmless }).filter((rule) => rule === 'errors')).toEqual(rules);
    },
  );
});
