import { tokenReset, type Excuse, droppedLease, slowAttempt, slowRenewal } from './excuses.js';
import type { RuleName } from './rule.js';
import {
  backendRequest,
  closed,
  granted,
  lost,
  rejected,
  releasing,
  requested,
  type Script,
  disruption,
  verdict,
} from './script.fixture.js';

/** The request and the reply of a successful grant by the backend. */
const hold = (requestedAt: number, repliedAt: number, process: string, owner: string): Script => [
  [requestedAt, process, backendRequest('grant', 'invoke', { owner })],
  [repliedAt, process, backendRequest('grant', 'ok', { owner })],
];

/** Merges parts of a history and sorts them by time. */
const script = (...parts: readonly Script[]): Script => parts.flat().sort(([a], [b]) => a - b);

function checkWith(excuse: Excuse, ...parts: readonly Script[]): { violatedRules: RuleName[]; excused: RuleName[] } {
  const { violations, excused } = verdict(script(...parts), { excuse });
  return { violatedRules: violations.map(({ rule }) => rule), excused: excused.map(({ rule }) => rule) };
}

/** Two overlapping holders with the given tokens. The backend grants the first at 1 ms and the second at 120 ms. */
const overlapping = (first: string, second: string, until = 300): readonly Script[] => [
  hold(0, 1, 'A', 'oA'),
  [[2, 'A', granted('a', first, until, 'oA')]],
  hold(118, 120, 'B', 'oB'),
  [[121, 'B', granted('b', second, 420, 'oB')]],
];

describe('the known limit of a backend that drops a lease', () => {
  it('excuses an overlap until the dropped lease expires', () => {
    const { violatedRules, excused } = checkWith(droppedLease, ...overlapping('5', '6'), [
      [100, 'harness', disruption(20)],
    ]);
    expect([violatedRules, excused]).toEqual([[], ['overlap']]);
  });

  it('excuses overlaps with shared holders that were granted the key after the fault', () => {
    const { violatedRules, excused } = checkWith(
      droppedLease,
      [[100, 'harness', disruption(20)]],
      ...[hold(0, 1, 'A', 'oA'), hold(118, 120, 'B', 'oB'), hold(128, 130, 'C', 'oC')],
      [[2, 'A', granted('a', '5', 300, 'oA')]],
      [[121, 'B', granted('b', '6', 420, 'oB', 1_000)]],
      [[131, 'C', granted('c', '7', 430, 'oC', 1_000)]],
    );
    expect([violatedRules, excused]).toEqual([[], ['overlap', 'overlap']]);
  });

  it('excuses a local handover of the dropped hold after another process was granted the key', () => {
    const next: Script = [[130, 'A', granted('c', '6', 300, 'oA')]];
    const { violatedRules, excused } = checkWith(
      droppedLease,
      ...[hold(0, 1, 'A', 'oA'), next, hold(118, 120, 'B', 'oB')],
      ...([[[2, 'A', granted('a', '5', 300, 'oA')]], [[129, 'A', releasing('a', 300)]]] as Script[]),
      ...([[[121, 'B', granted('b', '9', 420, 'oB')]], [[100, 'harness', disruption()]]] as Script[]),
    );
    expect(violatedRules).toEqual([]);
    expect(excused).toEqual(['overlap', 'overlap', 'tokens']);
  });

  it.each<[string, RuleName[], readonly Script[]]>([
    ['before the first disruption', ['overlap'], [...overlapping('5', '6'), [[130, 'harness', disruption(5)]]]],
    ['without a disruption', ['overlap'], overlapping('5', '6')],
    ['of two grants after the disruption', ['overlap'], [...overlapping('5', '6'), [[-10, 'harness', disruption(5)]]]],
    [
      'that lasts more than one lease after the disruption',
      ['overlap'],
      [...overlapping('5', '6', 401), [[100, 'harness', disruption(20)]]],
    ],
    [
      'if the earlier holder has the larger token',
      ['overlap', 'tokens'],
      [...overlapping('6', '5'), [[100, 'harness', disruption(20)]]],
    ],
    [
      'if both holders have the same token',
      ['overlap', 'tokens', 'tokens'],
      [...overlapping('5', '5'), [[100, 'harness', disruption(20)]]],
    ],
  ])('does not excuse an overlap %s', (_, rules, parts) => {
    const { violatedRules, excused } = checkWith(droppedLease, ...parts);
    expect([violatedRules, excused]).toEqual([rules, []]);
  });
});

describe('the known limit of a server that resets its tokens', () => {
  const turns = (...tokens: readonly [t: number, token: string][]): Script =>
    tokens.flatMap(([t, token], i) => [
      [t, 'A', granted(`a${i}`, token, t + 300)],
      [t + 9, 'A', releasing(`a${i}`, t + 300)],
    ]);

  it('excuses decreasing and duplicate tokens across the restart', () => {
    const { violatedRules, excused } = checkWith(tokenReset, turns([1, '8'], [200, '5'], [220, '8']), [
      [150, 'harness', disruption(30)],
    ]);
    expect([violatedRules, excused]).toEqual([[], ['tokens', 'tokens', 'tokens']]);
  });

  it.each<[string, readonly [number, string][]]>([
    [
      'a decreasing token before the restart',
      [
        [1, '8'],
        [20, '5'],
        [200, '9'],
      ],
    ],
    [
      'a decreasing token after the restart',
      [
        [1, '9'],
        [200, '8'],
        [220, '5'],
      ],
    ],
    [
      'a duplicate token after the restart',
      [
        [1, '9'],
        [200, '5'],
        [220, '5'],
      ],
    ],
  ])('does not excuse %s', (_, tokens) => {
    const { violatedRules } = checkWith(tokenReset, turns(...tokens), [[150, 'harness', disruption(30)]]);
    expect(violatedRules).toContain('tokens');
  });

  it('does not excuse an overlap', () => {
    const { violatedRules } = checkWith(tokenReset, ...overlapping('5', '6'), [[100, 'harness', disruption(20)]]);
    expect(violatedRules).toEqual(['overlap']);
  });
});

describe('the known limits of compare-and-swap backends', () => {
  it.each([
    { waitMs: 0, tookMs: 4_050, violatedRules: [], excused: [] },
    { waitMs: 0, tookMs: 8_050, violatedRules: [], excused: ['waiting'] },
    { waitMs: 0, tookMs: 8_200, violatedRules: ['waiting'], excused: [] },
    { waitMs: 1_000, tookMs: 1_200, violatedRules: ['waiting'], excused: [] },
  ])('judge a call with wait: $waitMs that takes $tookMs ms', ({ waitMs, tookMs, ...expected }) => {
    const call: Script = [
      [0, 'A', requested('a', waitMs)],
      [tookMs, 'A', rejected('a', 'LOCK_BACKEND')],
    ];
    expect(checkWith(slowAttempt, call)).toEqual(expected);
  });

  it('do not excuse a call that never settles', () => {
    const call: Script = [
      [0, 'A', requested('a')],
      [100, 'A', closed],
    ];
    expect(checkWith(slowAttempt, call).violatedRules).toEqual(['waiting']);
  });

  it.each([
    { notifiedAt: 300, violatedRules: [] },
    { notifiedAt: 400, violatedRules: ['signal'] },
  ])('excuse a lost lease, but not a late signal (at $notifiedAt ms)', ({ notifiedAt, violatedRules }) => {
    const history: Script = [
      [1, 'A', granted('a', '5', 300)],
      [notifiedAt, 'A', lost('a', 300)],
    ];
    const { violations, excused } = verdict(history, { excuse: slowRenewal, isHarmless: true });
    expect(violations.map(({ rule }) => rule)).toEqual(violatedRules);
    expect(excused.map(({ rule }) => rule)).toEqual(['loss']);
  });

  it.each([slowAttempt, slowRenewal])('do not excuse two holders (%#)', (excuse) => {
    expect(checkWith(excuse, ...overlapping('5', '6')).violatedRules).toEqual(['overlap']);
  });
});
