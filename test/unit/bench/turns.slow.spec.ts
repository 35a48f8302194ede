import { jest } from '@jest/globals';
import type { Benchmark, Measure } from '../../../bench/support/benchmark.js';
import { measureCases, WARM_UP_TURNS } from '../../../bench/support/measure.js';
import { listRatios, type Samples } from '../../../bench/support/samples.js';

const TURN_MS = 10;
const TURNS_PER_ROUND = 100;

beforeEach(() => {
  jest.spyOn(console, 'log').mockImplementation(() => undefined);
  jest.spyOn(process.stderr, 'write').mockImplementation(() => true);
});
afterEach(() => jest.restoreAllMocks());

function measureInTurns(cases: Benchmark['cases']): Promise<Samples[]> {
  const bench = { name: 'an imitation', settings: '', turnMs: TURN_MS, cases };
  return measureCases(bench, { rounds: 3, scale: { ms: TURN_MS * TURNS_PER_ROUND }, only: '' });
}

it('finds two equal cases equal on an imitated machine that slows down steadily', async () => {
  let elapsedMs = 0;
  const measure: Measure = ({ ms }) => {
    elapsedMs += ms;
    return Promise.resolve({ cost: 1_000 + elapsedMs });
  };

  const [first, second] = (await measureInTurns({ first: measure, second: measure })) as [Samples, Samples];

  expect(listRatios(second, first, 'cost').map((ratio) => ratio.toFixed(2))).toEqual(['1.00', '1.00', '1.00']);
});

it('discards the first turns', async () => {
  let turns = 0;
  // The cost is the number of the round, if the rounds start after the warm-up.
  const measure: Measure = () => Promise.resolve({ cost: Math.ceil((++turns - WARM_UP_TURNS) / TURNS_PER_ROUND) });

  expect(await measureInTurns({ only: measure })).toEqual([{ case: 'only', metrics: { cost: [1, 2, 3] } }]);
  expect(turns).toBe(WARM_UP_TURNS + 3 * TURNS_PER_ROUND);
});

it('ignores a few disturbed turns', async () => {
  let turns = 0;
  const measure: Measure = () => Promise.resolve({ cost: ++turns % 10 === 0 ? 50 : 2 });

  expect(await measureInTurns({ only: measure })).toEqual([{ case: 'only', metrics: { cost: [2, 2, 2] } }]);
});

it('lets each case follow every other case', async () => {
  const names = ['a', 'b', 'c'];
  let order = '';
  const createCase =
    (name: string): Measure =>
    () => {
      order += name;
      return Promise.resolve({ cost: 1 });
    };

  await measureInTurns(Object.fromEntries(names.map((name) => [name, createCase(name)])));

  expect(['ab', 'ac', 'ba', 'bc', 'ca', 'cb'].filter((pair) => !order.includes(pair))).toEqual([]);
});
