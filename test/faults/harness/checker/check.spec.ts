import { isWhole } from '../../../support/rounds.js';
import type { HistoryEvent } from '../history/event.js';
import { check } from './check.js';
import type { RuleName } from './rule.js';
import {
  asked,
  asserted,
  atStore,
  broken,
  closed,
  ended,
  granted,
  hungUp,
  late,
  LEASE_MS,
  lost,
  over,
  refused,
  released,
  type Script,
  verdict,
} from './script.fixture.js';

describe('the checker', () => {
  it('has nothing to say about turns that follow each other', () => {
    const script: Script = [
      [0, 'A', asked('a')],
      [1, 'A', granted('a', '5', 300)],
      [2, 'B', asked('b', 1_000)],
      [50, 'A', over('a', 300)],
      // Before A has heard that its release was done: it is the asking that counts.
      [51, 'B', granted('b', '6', 350)],
      [52, 'A', released('a')],
      [60, 'B', over('b', 350)],
    ];
    const { violations, figures } = verdict(script);
    expect(violations).toEqual([]);
    expect(figures).toMatchObject({ events: 7, grants: 2, losses: 0 });
  });

  it.each<[string, RuleName[], Script]>([
    [
      '(a) two who rely on a key at once',
      ['overlap'],
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'B', granted('b', '6', 320)],
        [50, 'A', over('a', 300)],
      ],
    ],
    [
      '(a) a long claim under two short ones',
      ['overlap', 'overlap'],
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'B', granted('b', '6', 320)],
        [21, 'B', over('b', 320)],
        [30, 'B', granted('c', '7', 330)],
        [31, 'B', over('c', 330)],
        [50, 'A', over('a', 300)],
      ],
    ],
    [
      '(a) a claim that was renewed and goes on',
      ['overlap'],
      [
        [1, 'A', granted('a', '5', 300)],
        [290, 'A', asserted('a', 290, 600)],
        [310, 'B', granted('b', '6', 610)],
      ],
    ],
    [
      '(a) three who have two permits',
      ['overlap'],
      [
        [1, 'A', granted('a', '5', 300, 'oA', 2)],
        [2, 'B', granted('b', '6', 300, 'oB', 2)],
        [3, 'C', granted('c', '7', 300, 'oC', 2)],
      ],
    ],
    [
      '(a) one who has the key alone beside two readers',
      ['overlap', 'overlap'],
      [
        [1, 'A', granted('a', '5', 300, 'oA', 1_000)],
        [2, 'B', granted('b', '6', 300, 'oB', 1_000)],
        [3, 'C', granted('c', '7', 300, 'oC')],
      ],
    ],
    [
      '(a) two readers beside one who has the key alone: they are right to meet each other',
      ['overlap', 'overlap'],
      [
        [1, 'C', granted('c', '5', 300, 'oC')],
        [2, 'A', granted('a', '6', 300, 'oA', 1_000)],
        [3, 'B', granted('b', '7', 300, 'oB', 1_000)],
      ],
    ],
    [
      '(b) tokens that run backwards, one after the other',
      ['tokens'],
      [
        [1, 'A', granted('a', '6', 300)],
        [20, 'A', over('a', 300)],
        [21, 'B', granted('b', '5', 320)],
      ],
    ],
    [
      '(b) tokens that run backwards under contention, where every request begins before the last grant',
      ['tokens'],
      [
        [0, 'A', asked('a', 99)],
        [0, 'B', asked('b', 99)],
        [1, 'A', granted('a', '6', 300)],
        [20, 'A', over('a', 300)],
        [21, 'B', granted('b', '5', 320)],
      ],
    ],
    [
      '(b) tokens that run backwards while both hold the key, whatever else that is',
      ['overlap', 'tokens'],
      [
        [1, 'A', granted('a', '6', 300)],
        [20, 'B', granted('b', '5', 320)],
        [50, 'A', over('a', 300)],
      ],
    ],
    [
      '(b) a token smaller than that of one before the last',
      ['tokens', 'tokens'],
      [
        [1, 'A', granted('a', '9', 300)],
        [20, 'A', over('a', 300)],
        [21, 'B', granted('b', '5', 320)],
        [30, 'B', over('b', 320)],
        [31, 'C', granted('c', '7', 330)],
      ],
    ],
    [
      '(b) one token twice',
      ['tokens', 'tokens'],
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'A', over('a', 300)],
        [21, 'B', granted('b', '5', 320)],
      ],
    ],
    [
      '(d) a call that is never answered',
      ['waiting'],
      [
        [0, 'A', asked('a')],
        [5, 'A', closed],
      ],
    ],
    [
      '(d) a call that is answered long after its wait',
      ['waiting'],
      [
        [0, 'A', asked('a', 1_000)],
        [6_000, 'A', refused('a', 'LOCK_TIMEOUT')],
      ],
    ],
    [
      '(d) a caller who hung up and is told late',
      ['waiting'],
      [
        [0, 'A', asked('a', 1_000)],
        [10, 'A', hungUp('a')],
        [70, 'A', refused('a', 'LOCK_ABORTED')],
      ],
    ],
    [
      '(b) two holds of one owner',
      ['owners'],
      [
        [0, 'A', atStore('grant', 'invoke')],
        [1, 'A', atStore('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [2, 'A', atStore('grant', 'invoke')],
      ],
    ],
    ['(f) a rejection that nobody handles', ['trouble'], [[0, 'A', { op: 'trouble', what: 'Error: nobody' }]]],
  ])('sees %s', (_, rules, script) => {
    expect(broken(script)).toEqual(rules);
  });

  it.each<[string, Script]>([
    [
      'a claim ends with its lease, also of who stood still and hears of it later',
      [
        [1, 'A', granted('a', '5', 300)],
        [301, 'B', granted('b', '6', 600)],
        [450, 'A', late(400)],
        [450, 'A', lost('a', 300)],
      ],
    ],
    [
      'a claim ends with its process',
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'A', ended],
        [301, 'B', granted('b', '6', 600)],
      ],
    ],
    [
      'a claim ends with its loss',
      [
        [1, 'A', granted('a', '5', 300)],
        [200, 'A', lost('a', 300)],
        [201, 'B', granted('b', '6', 600)],
      ],
    ],
    [
      'a grant that came when its lease had ended claims nothing',
      [
        [310, 'A', granted('a', '5', 300)],
        [320, 'B', granted('b', '4', 600)],
      ],
    ],
    [
      'what a process that was killed waited for ends with it',
      [
        [0, 'A', asked('a')],
        [5, 'A', ended],
      ],
    ],
    [
      'the time for which a process stood still is not held against it',
      [
        [0, 'A', asked('a', 1_000)],
        [5_500, 'A', late(4_500)],
        [5_500, 'A', refused('a', 'LOCK_TIMEOUT')],
      ],
    ],
    [
      'a caller who hung up is told at once, or as soon as the process runs again',
      [
        [0, 'A', asked('a', 1_000)],
        [0, 'A', asked('b', 1_000)],
        [10, 'A', hungUp('a')],
        [29, 'A', refused('a', 'LOCK_ABORTED')],
        [30, 'A', hungUp('b')],
        [330, 'A', late(295)],
        [330, 'A', refused('b', 'LOCK_ABORTED')],
      ],
    ],
  ])('%s', (_, script) => {
    expect(broken(script)).toEqual([]);
  });

  it('judges a long history in one pass', () => {
    const grants = isWhole ? 250_000 : 50_000;
    const events: HistoryEvent[] = [];
    for (let n = 0; n < grants; n++) {
      const call = { call: `c${n}`, key: `k${n % 7}` };
      const t = n * 4;
      events.push({ t, process: 'A', op: 'acquire', phase: 'invoke', ...call, waitMs: 9 });
      events.push({ t: t + 1, process: 'A', op: 'acquire', phase: 'ok', ...call, token: String(n), deadline: t + 300 });
      events.push({ t: t + 2, process: 'A', op: 'release', phase: 'invoke', ...call, deadline: t + 300 });
      events.push({ t: t + 3, process: 'A', op: 'release', phase: 'ok', ...call, released: true });
    }
    const { violations, figures } = check(events, { leaseMs: LEASE_MS });
    expect(violations).toEqual([]);
    expect(figures).toMatchObject({ events: 4 * grants, grants });
  });
});
