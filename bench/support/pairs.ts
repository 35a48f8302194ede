import { acquireOrThrow, loadAdapter } from './adapter.js';
import type { Measure, Metrics } from './benchmark.js';
import { median } from './statistics.js';

/** Acquires and releases a key. */
export type Pair = (key: string) => Promise<void>;

/** Long enough for the median of many pairs. */
export const PAIR_TURN_MS = 50;

/** Node optimizes a function after a few thousand calls, not after a fixed time. */
const WARM_UP_PAIRS = 20_000;
const MAX_WARM_UP_MS = 5_000;
/** Precedes each turn, because the process has been idle. */
const LEAD_MS = 5;

/** Runs pairs one after another for `ms`, and returns the time of each in µs. */
export async function timeEach(ms: number, pair: () => Promise<unknown>): Promise<number[]> {
  const micros: number[] = [];
  const start = performance.now();
  for (let now = start; now < start + ms;) {
    const before = now;
    await pair();
    now = performance.now();
    micros.push((now - before) * 1000);
  }
  return micros;
}

/** Warms up, and returns the function that measures a turn of sequential pairs. */
export async function preparePairs(pair: () => Promise<unknown>): Promise<Measure> {
  const until = performance.now() + MAX_WARM_UP_MS;
  for (let pairs = 0; pairs < WARM_UP_PAIRS && performance.now() < until; pairs++) await pair();

  return async ({ ms }) => {
    await timeEach(LEAD_MS, pair);
    const cpu = process.cpuUsage();
    const micros = await timeEach(ms, pair);
    const { user, system } = process.cpuUsage(cpu);
    return { 'p50 µs': median(micros), 'client CPU µs': (user + system) / micros.length };
  };
}

export interface PairOptions {
  /** The name of an adapter. */
  readonly module: string;
  readonly url: string;
}

/** Opens an adapter, for keys that are free. */
export async function openPair({ module, url }: PairOptions): Promise<Pair> {
  const adapter = await (await loadAdapter(module)).open({ url, leaseMs: 10_000, waitMs: 15_000, retryMs: 10 });
  return async (key) => {
    const release = await acquireOrThrow(adapter, key);
    await release();
  };
}

export function keyName(i: number): string {
  return `key ${String(i)}`;
}

/** The cases of a comparison share their server, so each process has its own keys. */
const OWN_PREFIX = `${String(process.pid).padStart(7, '0')}:`;

export function ownKeyName(i: number): string {
  return OWN_PREFIX + String(i);
}

/** Measures the throughput of concurrent workers that each acquire and release their own key. */
export async function countPairs(ms: number, keys: number, pair: Pair): Promise<Metrics> {
  const cpu = process.cpuUsage();
  const start = performance.now();
  let pairs = 0;
  const worker = async (key: string): Promise<void> => {
    for (; performance.now() < start + ms; pairs++) await pair(key);
  };
  await Promise.all(Array.from({ length: keys }, (_, i) => worker(ownKeyName(i))));

  const seconds = (performance.now() - start) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  return { 'pairs/s': pairs / seconds, 'CPU µs/pair': (user + system) / pairs };
}
