import type { Figures } from '../support/bench.js';
import { acquireFor, contestantModule, type ContestantSettings } from '../support/contestant.js';
import type { Entrant } from '../support/entrant.js';
import { countPairs, nameOf, type Pair, timePairs } from '../support/pairs.js';
import { countStatements } from './statements.js';

export interface Pairs extends Entrant, ContestantSettings {
  readonly ms: number;
}

/** Measures one worker on one uncontended key. */
export async function onePair({ ms, ...settings }: Pairs): Promise<Figures> {
  return await measureWithStatementCount(settings, 1, (pair) => timePairs(ms, () => pair(nameOf(0))));
}

/** Measures one worker that uses each key only once, as with a key per order. */
export async function newPairs({ ms, ...settings }: Pairs): Promise<Figures> {
  let last = 0;
  return await measureWithStatementCount(settings, 1, (pair) => timePairs(ms, () => pair(nameOf(++last))));
}

/** Measures concurrent workers, each with its own key. */
export async function manyPairs({ ms, keys, ...settings }: Pairs & { keys: number }): Promise<Figures> {
  return await measureWithStatementCount(settings, keys, (pair) => countPairs(ms, keys, pair));
}

async function measureWithStatementCount(
  { module, ...settings }: Omit<Pairs, 'ms'>,
  keys: number,
  measure: (pair: Pair) => Promise<Figures>,
): Promise<Figures> {
  const statements = countStatements();
  const contestant = await (await contestantModule(module)).open(settings);
  let pairs = 0;
  const pair: Pair = async (key) => {
    const release = await acquireFor(contestant, key);
    await release();
    pairs++;
  };
  // Opens the connections, prepares the statements and creates the rows of these keys.
  await Promise.all(Array.from({ length: keys }, (_, i) => pair(nameOf(i))));
  pairs = 0;
  const before = statements();
  const figures = await measure(pair);
  const sent = statements() - before;
  await contestant.close();
  return { ...figures, 'statements/pair': sent / pairs };
}
