import { LABORATORY, PROCESSOR } from '../history/event.js';
import {
  asked,
  broken,
  closing,
  granted,
  hungUp,
  late,
  lost,
  notReleased,
  over,
  refused,
  type Script,
} from './script.fixture.js';

describe('the errors that our own library answers with', () => {
  it.each<[string, string, Script]>([
    ['busy, of who waits', 'LOCK_BUSY', [[0, 'A', asked('a', 100)]]],
    ['timeout, before the wait is over', 'LOCK_TIMEOUT', [[50, 'A', asked('a', 100)]]],
    ['timeout, of who does not wait', 'LOCK_TIMEOUT', [[0, 'A', asked('a')]]],
    ['aborted, of who has not hung up', 'LOCK_ABORTED', [[0, 'A', asked('a', 100)]]],
    ['lost, of who was told of no loss', 'LOCK_LOST', [[0, 'A', asked('a', 100)]]],
    [
      'shutdown, while another process closes',
      'LOCK_SHUTDOWN',
      [
        [0, 'A', asked('a', 100)],
        [1, 'B', closing],
      ],
    ],
    ['an error of the driver', 'ECONNRESET', [[0, 'A', asked('a', 100)]]],
  ])('are wrong: %s', (_, code, script) => {
    expect(broken([...script, [101, 'A', refused('a', code)]])).toEqual(['errors']);
  });

  it.each<[string, Script]>([
    ['LOCK_BUSY', [[100, 'A', asked('a')]]],
    ['LOCK_TIMEOUT', [[0, 'A', asked('a', 100)]]],
    [
      'LOCK_ABORTED',
      [
        [80, 'A', asked('a', 100)],
        [95, 'A', hungUp('a')],
      ],
    ],
    [
      'LOCK_LOST',
      [
        [0, 'A', asked('a', 100)],
        [1, 'A', granted('a', '5', 80)],
        [50, 'A', lost('a', 80)],
      ],
    ],
    [
      'LOCK_SHUTDOWN',
      [
        [90, 'A', asked('a', 100)],
        [95, 'A', closing],
      ],
    ],
    ['LOCK_BACKEND', [[90, 'A', asked('a', 100)]]],
  ])('are right where that has happened: %s', (code, script) => {
    expect(broken([...script, [101, 'A', refused('a', code)]])).toEqual([]);
  });

  it('say to nobody who waits for a free key that it was taken', () => {
    const waits = (from: number): Script => [
      [from, 'A', asked('a', 100)],
      [from + 100, 'A', refused('a', 'LOCK_TIMEOUT')],
    ];
    const held: Script = [
      [0, 'B', asked('b', 100)],
      [1, 'B', granted('b', '5', 300)],
      [50, 'B', over('b', 300)],
    ];
    const judged = (from: number): string[] => broken([...held, ...waits(from)], { isHarmless: true });
    expect([judged(60), judged(400)]).toEqual([[], ['errors']]);
  });

  it('blame the store nowhere where nothing is wrong with it', () => {
    const judged = (...between: Script): string[] => {
      const script: Script = [[1, 'A', asked('a', 100)], ...between, [101, 'A', refused('a', 'LOCK_BACKEND')]];
      return broken(script, { isHarmless: true });
    };
    expect(judged()).toEqual(['errors']);
    // The laboratory stood still, or a processor was away, and perhaps the server with it.
    expect(judged([100, LABORATORY, late(51)])).toEqual([]);
    expect(judged([100, `${PROCESSOR} 1`, late(51)])).toEqual([]);
  });

  it.each<[string, boolean, string[]]>([
    ['LOCK_BACKEND', false, []],
    ['LOCK_BACKEND', true, ['errors']],
    ['LOCK_LOST', false, ['errors']],
  ])('fail a release for nothing but the store: %s, harmless: %s', (code, isHarmless, rules) => {
    const script: Script = [
      [0, 'A', asked('a', 100)],
      [1, 'A', granted('a', '5', 300)],
      [50, 'A', notReleased('a', code)],
      [60, 'A', lost('a', 300)],
    ];
    expect(broken(script, { isHarmless }).filter((rule) => rule === 'errors')).toEqual(rules);
  });
});
