import { IS_FULL_RUN } from '../../../support/rounds.js';
import type { HistoryEvent } from '../history/event.js';
import { check } from './check.js';
import type { RuleName } from './rule.js';
import {
  requested,
  asserted,
  backendRequest,
  violatedRules,
  closed,
  ended,
  granted,
  aborted,
  late,
  LEASE_MS,
  lost,
  releasing,
  rejected,
  released,
  type Script,
  verdict,
} from './script.fixture.js';

describe('the checker', () => {
  it('accepts consecutive holders that do not overlap', () => {
    const script: Script = [
      [0, 'A', requested('a')],
      [1, 'A', granted('a', '5', 300)],
      [2, 'B', requested('b', 1_000)],
      [50, 'A', releasing('a', 300)],
      // B is granted the key before A's release returns. That is valid: a claim ends when the release is called.
      [51, 'B', granted('b', '6', 350)],
      [52, 'A', released('a')],
      [60, 'B', releasing('b', 350)],
    ];
    const { violations, stats } = verdict(script);
    expect(violations).toEqual([]);
    expect(stats).toMatchObject({ events: 7, grants: 2, losses: 0 });
  });

  it.each<[string, RuleName[], Script]>([
    [
      'two concurrent holders of a key',
      ['overlap'],
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'B', granted('b', '6', 320)],
        [50, 'A', releasing('a', 300)],
      ],
    ],
    [
      'a long claim that overlaps two short ones',
      ['overlap', 'overlap'],
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'B', granted('b', '6', 320)],
        [21, 'B', releasing('b', 320)],
        [30, 'B', granted('c', '7', 330)],
        [31, 'B', releasing('c', 330)],
        [50, 'A', releasing('a', 300)],
      ],
    ],
    [
      'an overlap with a renewed claim',
      ['overlap'],
      [
        [1, 'A', granted('a', '5', 300)],
        [290, 'A', asserted('a', 290, 600)],
        [310, 'B', granted('b', '6', 610)],
      ],
    ],
    [
      'three holders of a semaphore with two permits',
      ['overlap'],
      [
        [1, 'A', granted('a', '5', 300, 'oA', 2)],
        [2, 'B', granted('b', '6', 300, 'oB', 2)],
        [3, 'C', granted('c', '7', 300, 'oC', 2)],
      ],
    ],
    [
      'an exclusive grant while two shared holders have the key',
      ['overlap', 'overlap'],
      [
        [1, 'A', granted('a', '5', 300, 'oA', 1_000)],
        [2, 'B', granted('b', '6', 300, 'oB', 1_000)],
        [3, 'C', granted('c', '7', 300, 'oC')],
      ],
    ],
    [
      'two shared grants during an exclusive hold, but no overlap between the shared holders',
      ['overlap', 'overlap'],
      [
        [1, 'C', granted('c', '5', 300, 'oC')],
        [2, 'A', granted('a', '6', 300, 'oA', 1_000)],
        [3, 'B', granted('b', '7', 300, 'oB', 1_000)],
      ],
    ],
    [
      'decreasing tokens of consecutive holders',
      ['tokens'],
      [
        [1, 'A', granted('a', '6', 300)],
        [20, 'A', releasing('a', 300)],
        [21, 'B', granted('b', '5', 320)],
      ],
    ],
    [
      'decreasing tokens under contention, when both calls start before the first grant',
      ['tokens'],
      [
        [0, 'A', requested('a', 99)],
        [0, 'B', requested('b', 99)],
        [1, 'A', granted('a', '6', 300)],
        [20, 'A', releasing('a', 300)],
        [21, 'B', granted('b', '5', 320)],
      ],
    ],
    [
      'decreasing tokens of overlapping holders, in addition to the overlap',
      ['overlap', 'tokens'],
      [
        [1, 'A', granted('a', '6', 300)],
        [20, 'B', granted('b', '5', 320)],
        [50, 'A', releasing('a', 300)],
      ],
    ],
    [
      'a token that is larger than the previous one but smaller than an earlier one',
      ['tokens', 'tokens'],
      [
        [1, 'A', granted('a', '9', 300)],
        [20, 'A', releasing('a', 300)],
        [21, 'B', granted('b', '5', 320)],
        [30, 'B', releasing('b', 320)],
        [31, 'C', granted('c', '7', 330)],
      ],
    ],
    [
      'a duplicate token',
      ['tokens', 'tokens'],
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'A', releasing('a', 300)],
        [21, 'B', granted('b', '5', 320)],
      ],
    ],
    [
      'a call that never settles',
      ['waiting'],
      [
        [0, 'A', requested('a')],
        [5, 'A', closed],
      ],
    ],
    [
      'a call that settles long after its wait timeout',
      ['waiting'],
      [
        [0, 'A', requested('a', 1_000)],
        [6_000, 'A', rejected('a', 'LOCK_TIMEOUT')],
      ],
    ],
    [
      'a call that settles too long after its abort',
      ['waiting'],
      [
        [0, 'A', requested('a', 1_000)],
        [10, 'A', aborted('a')],
        [70, 'A', rejected('a', 'LOCK_ABORTED')],
      ],
    ],
    [
      'an owner ID that is reused for a second hold',
      ['owners'],
      [
        [0, 'A', backendRequest('grant', 'invoke')],
        [1, 'A', backendRequest('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [2, 'A', backendRequest('grant', 'invoke')],
      ],
    ],
    ['an unhandled rejection', ['unexpected'], [[0, 'A', { op: 'unexpected', description: 'Error: unhandled' }]]],
  ])('reports %s', (_, rules, script) => {
    expect(violatedRules(script)).toEqual(rules);
  });

  it.each<[string, Script]>([
    [
      'ends a claim at its deadline, even if the paused holder is notified later',
      [
        [1, 'A', granted('a', '5', 300)],
        [301, 'B', granted('b', '6', 600)],
        [450, 'A', late(400)],
        [450, 'A', lost('a', 300)],
      ],
    ],
    [
      'ends a claim when its process exits',
      [
        [1, 'A', granted('a', '5', 300)],
        [20, 'A', ended],
        [301, 'B', granted('b', '6', 600)],
      ],
    ],
    [
      'ends a claim when the loss is reported',
      [
        [1, 'A', granted('a', '5', 300)],
        [200, 'A', lost('a', 300)],
        [201, 'B', granted('b', '6', 600)],
      ],
    ],
    [
      'ignores a grant that arrived after its deadline',
      [
        [310, 'A', granted('a', '5', 300)],
        [320, 'B', granted('b', '4', 600)],
      ],
    ],
    [
      'ignores the pending calls of a killed process',
      [
        [0, 'A', requested('a')],
        [5, 'A', ended],
      ],
    ],
    [
      'does not count the time in which a process was paused against its wait timeout',
      [
        [0, 'A', requested('a', 1_000)],
        [5_500, 'A', late(4_500)],
        [5_500, 'A', rejected('a', 'LOCK_TIMEOUT')],
      ],
    ],
    [
      'accepts an aborted call that settles immediately, or as soon as its process resumes',
      [
        [0, 'A', requested('a', 1_000)],
        [0, 'A', requested('b', 1_000)],
        [10, 'A', aborted('a')],
        [29, 'A', rejected('a', 'LOCK_ABORTED')],
        [30, 'A', aborted('b')],
        [330, 'A', late(295)],
        [330, 'A', rejected('b', 'LOCK_ABORTED')],
      ],
    ],
  ])('%s', (_, script) => {
    expect(violatedRules(script)).toEqual([]);
  });

  it('checks a long history in one pass', () => {
    const grants = IS_FULL_RUN ? 250_000 : 50_000;
    const events: HistoryEvent[] = [];
    for (let n = 0; n < grants; n++) {
      const call = { call: `c${n}`, key: `k${n % 7}` };
      const t = n * 4;
      events.push({ t, process: 'A', op: 'acquire', phase: 'invoke', ...call, waitMs: 9 });
      events.push({ t: t + 1, process: 'A', op: 'acquire', phase: 'ok', ...call, token: String(n), deadline: t + 300 });
      events.push({ t: t + 2, process: 'A', op: 'release', phase: 'invoke', ...call, deadline: t + 300 });
      events.push({ t: t + 3, process: 'A', op: 'release', phase: 'ok', ...call, released: true });
    }
    const { violations, stats } = check(events, { leaseMs: LEASE_MS });
    expect(violations).toEqual([]);
    expect(stats).toMatchObject({ events: 4 * grants, grants });
  });
});
