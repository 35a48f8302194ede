import { countedAnew, type Excuse, forgottenLease } from './excuses.js';
import type { RuleName } from './rule.js';
import { atStore, granted, over, type Script, strike, verdict } from './script.fixture.js';

/** A hold of this owner, as the store's client sees it. */
const hold = (asked: number, answered: number, process: string, owner: string): Script => [
  [asked, process, atStore('grant', 'invoke', { owner })],
  [answered, process, atStore('grant', 'ok', { owner })],
];

/** In the order of time, as a history is. */
const script = (...parts: readonly Script[]): Script => parts.flat().sort(([a], [b]) => a - b);

function judged(excuse: Excuse, ...parts: readonly Script[]): { broken: RuleName[]; excused: RuleName[] } {
  const { violations, excused } = verdict(script(...parts), { excuse });
  return { broken: violations.map(({ rule }) => rule), excused: excused.map(({ rule }) => rule) };
}

/** Two at once: the first one granted at 1, the second one at 120. */
const twoAtOnce = (first: string, second: string, until = 300): readonly Script[] => [
  hold(0, 1, 'A', 'oA'),
  [[2, 'A', granted('a', first, until, 'oA')]],
  hold(118, 120, 'B', 'oB'),
  [[121, 'B', granted('b', second, 420, 'oB')]],
];

describe('a lease that the store has forgotten', () => {
  it('excuses its holder until the lease ends', () => {
    const { broken, excused } = judged(forgottenLease, ...twoAtOnce('5', '6'), [[100, 'laboratory', strike(20)]]);
    expect([broken, excused]).toEqual([[], ['overlap']]);
  });

  it('excuses its holder beside readers who came afterwards, and who may meet each other', () => {
    const { broken, excused } = judged(
      forgottenLease,
      [[100, 'laboratory', strike(20)]],
      ...[hold(0, 1, 'A', 'oA'), hold(118, 120, 'B', 'oB'), hold(128, 130, 'C', 'oC')],
      [[2, 'A', granted('a', '5', 300, 'oA')]],
      [[121, 'B', granted('b', '6', 420, 'oB', 1_000)]],
      [[131, 'C', granted('c', '7', 430, 'oC', 1_000)]],
    );
    expect([broken, excused]).toEqual([[], ['overlap', 'overlap']]);
  });

  it('excuses that it went on to the next turn, after another holder had been told', () => {
    const next: Script = [[130, 'A', granted('c', '6', 300, 'oA')]];
    const { broken, excused } = judged(
      forgottenLease,
      ...[hold(0, 1, 'A', 'oA'), next, hold(118, 120, 'B', 'oB')],
      ...([[[2, 'A', granted('a', '5', 300, 'oA')]], [[129, 'A', over('a', 300)]]] as Script[]),
      ...([[[121, 'B', granted('b', '9', 420, 'oB')]], [[100, 'laboratory', strike()]]] as Script[]),
    );
    expect(broken).toEqual([]);
    expect(excused).toEqual(['overlap', 'overlap', 'tokens']);
  });

  it.each<[string, RuleName[], readonly Script[]]>([
    ['before the first strike', ['overlap'], [...twoAtOnce('5', '6'), [[130, 'laboratory', strike(5)]]]],
    ['without any strike', ['overlap'], twoAtOnce('5', '6')],
    ['of two who were granted it afterwards', ['overlap'], [...twoAtOnce('5', '6'), [[-10, 'laboratory', strike(5)]]]],
    ['longer than a lease after it', ['overlap'], [...twoAtOnce('5', '6', 401), [[100, 'laboratory', strike(20)]]]],
    [
      'if its token is larger than that of who came afterwards',
      ['overlap', 'tokens'],
      [...twoAtOnce('6', '5'), [[100, 'laboratory', strike(20)]]],
    ],
    [
      'if both have one token',
      ['overlap', 'tokens', 'tokens'],
      [...twoAtOnce('5', '5'), [[100, 'laboratory', strike(20)]]],
    ],
  ])('excuses nobody %s', (_, rules, parts) => {
    const { broken, excused } = judged(forgottenLease, ...parts);
    expect([broken, excused]).toEqual([rules, []]);
  });
});

describe('a server that counts from the beginning', () => {
  const turns = (...tokens: readonly [t: number, token: string][]): Script =>
    tokens.flatMap(([t, token], i) => [
      [t, 'A', granted(`a${i}`, token, t + 300)],
      [t + 9, 'A', over(`a${i}`, t + 300)],
    ]);

  it('excuses tokens across its restart', () => {
    const { broken, excused } = judged(countedAnew, turns([1, '8'], [200, '5'], [220, '8']), [
      [150, 'laboratory', strike(30)],
    ]);
    expect([broken, excused]).toEqual([[], ['tokens', 'tokens', 'tokens']]);
  });

  it.each<[string, readonly [number, string][]]>([
    [
      'before',
      [
        [1, '8'],
        [20, '5'],
        [200, '9'],
      ],
    ],
    [
      'afterwards',
      [
        [1, '9'],
        [200, '8'],
        [220, '5'],
      ],
    ],
    [
      'twice afterwards',
      [
        [1, '9'],
        [200, '5'],
        [220, '5'],
      ],
    ],
  ])('excuses none that run backwards %s', (_, tokens) => {
    const { broken } = judged(countedAnew, turns(...tokens), [[150, 'laboratory', strike(30)]]);
    expect(broken).toContain('tokens');
  });

  it('excuses no two at once', () => {
    const { broken } = judged(countedAnew, ...twoAtOnce('5', '6'), [[100, 'laboratory', strike(20)]]);
    expect(broken).toEqual(['overlap']);
  });
});
