import type { Metrics } from '../../support/benchmark.js';
import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../../support/adapter.js';
import type { Subject } from '../../support/subject.js';
import { countPairs, keyName, type Pair, timePairs } from '../../support/pairs.js';
import { countStatements } from '../support/statement-count.js';

export interface PairOptions extends Subject, AdapterSettings {
  readonly ms: number;
}

/** Measures one worker on one uncontended key. */
export async function measureOneKey({ ms, ...settings }: PairOptions): Promise<Metrics> {
  return await measureWithStatementCount(settings, 1, (pair) => timePairs(ms, () => pair(keyName(0))));
}

/** Measures one worker that uses each key only once, as with a key per order. */
export async function measureNewKeys({ ms, ...settings }: PairOptions): Promise<Metrics> {
  let last = 0;
  return await measureWithStatementCount(settings, 1, (pair) => timePairs(ms, () => pair(keyName(++last))));
}

/** Measures concurrent workers, each with its own key. */
export async function measureManyKeys({ ms, keys, ...settings }: PairOptions & { keys: number }): Promise<Metrics> {
  return await measureWithStatementCount(settings, keys, (pair) => countPairs(ms, keys, pair));
}

async function measureWithStatementCount(
  { module, ...settings }: Omit<PairOptions, 'ms'>,
  keys: number,
  measure: (pair: Pair) => Promise<Metrics>,
): Promise<Metrics> {
  const statements = countStatements();
  const adapter = await (await loadAdapter(module)).open(settings);
  let pairs = 0;
  const pair: Pair = async (key) => {
    const release = await acquireOrThrow(adapter, key);
    await release();
    pairs++;
  };
  // Opens the connections, prepares the statements and creates the rows of these keys.
  await Promise.all(Array.from({ length: keys }, (_, i) => pair(keyName(i))));
  pairs = 0;
  const before = statements();
  const metrics = await measure(pair);
  const sent = statements() - before;
  await adapter.close();
  return { ...metrics, 'statements/pair': sent / pairs };
}
