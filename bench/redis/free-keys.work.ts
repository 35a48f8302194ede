import type { Measure, Metrics } from '../support/benchmark.js';
import { countPairs, openPair, ownKeyName, type Pair, preparePairs } from '../support/pairs.js';
import { type Library, RAW, UNAWAITED, VERROU } from './names.js';

export const FIRST_LOCKS = 1_000;
export const CALLERS = 64;
const CALLERS_WARM_UP_MS = 2_000;

interface LibraryOptions {
  readonly library: Library;
  readonly url: string;
}

/** One caller that uses each key only once, as with a key per order. */
export async function lockNewKeys(options: LibraryOptions): Promise<Measure> {
  const pair = await open(options);
  let last = 0;
  return await preparePairs(() => pair(ownKeyName(++last)));
}

export async function lockConcurrently(options: LibraryOptions): Promise<Measure> {
  const pair = await open(options);
  await countPairs(CALLERS_WARM_UP_MS, CALLERS, pair);
  return ({ ms }) => countPairs(ms, CALLERS, pair);
}

/** Measures the first locks of this process. */
export async function measureFirstLocks(options: LibraryOptions): Promise<Metrics> {
  const pair = await open(options);
  // Opens the connection and loads the scripts into the server.
  await pair(ownKeyName(0));

  const start = performance.now();
  for (let i = 1; i <= FIRST_LOCKS; i++) await pair(ownKeyName(i));
  return { 'mean µs': ((performance.now() - start) * 1000) / FIRST_LOCKS };
}

async function open({ library, url }: LibraryOptions): Promise<Pair> {
  if (library === RAW) return await openPair({ module: 'raw', url });
  if (library === VERROU) return await openPair({ module: 'verrou', url });

  const { Locker } = await import('nestjs-locked/core');
  const { redis } = await import('nestjs-locked/redis');
  const locks = new Locker(redis({ url }));
  if (library === UNAWAITED) return (key) => locks.using(key, { awaitRelease: false }, () => undefined);
  return (key) => locks.using(key, () => undefined);
}
