import { Redis } from 'ioredis';
import type { Metrics } from '../../support/benchmark.js';
import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../../support/adapter.js';
import { countPairs, type Pair, timePairs } from '../../support/pairs.js';
import type { Subject } from '../../support/subject.js';
import { countCommands } from '../support/command-count.js';

export interface PairOptions extends Subject, AdapterSettings {
  readonly ms: number;
  /** Commands that only Lua scripts call. They are excluded from the count. */
  readonly scriptCommands: readonly string[];
}

/** Measures one worker on one uncontended key. */
export async function measureOneKey({ ms, ...settings }: PairOptions): Promise<Metrics> {
  return await measureWithCommandCount(settings, (pair) => timePairs(ms, () => pair('key')));
}

/** Measures concurrent workers, each with its own key. */
export async function measureManyKeys({ ms, keys, ...settings }: PairOptions & { keys: number }): Promise<Metrics> {
  return await measureWithCommandCount(settings, (pair) => countPairs(ms, keys, pair));
}

async function measureWithCommandCount(
  { module, scriptCommands, ...settings }: Omit<PairOptions, 'ms'>,
  measure: (pair: Pair) => Promise<Metrics>,
): Promise<Metrics> {
  const adapter = await (await loadAdapter(module)).open(settings);
  const client = new Redis(settings.url);
  let pairs = 0;
  const pair: Pair = async (key) => {
    const release = await acquireOrThrow(adapter, key);
    await release();
    pairs++;
  };
  // Opens the connection and loads the scripts into the server.
  await pair('warm-up');
  pairs = 0;
  const before = await countCommands(client, scriptCommands);
  const metrics = await measure(pair);
  const sent = (await countCommands(client, scriptCommands)) - before;
  client.disconnect();
  await adapter.close();
  return { ...metrics, 'commands/pair': sent / pairs };
}
