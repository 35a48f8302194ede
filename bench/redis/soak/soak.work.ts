import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Redis } from 'ioredis';
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import { monotonicMs } from '../../support/monotonic.js';
import { waitForStart } from '../../support/start-barrier.js';

const SAMPLE_MS = 1_000;

export interface DriftOptions {
  readonly url: string;
  readonly workers: number;
  readonly ms: number;
}

export interface DriftResult {
  readonly grants: number;
  /** How far tokens were ahead of the server's clock, in ms. One sample per second. */
  readonly leadsMs: readonly number[];
}

/**
 * Contends for one key continuously, and measures how far its tokens run ahead of the server's clock, from which they
 * are derived.
 */
export async function measureDrift({ url, workers, ms }: DriftOptions): Promise<DriftResult> {
  const locks = new Locker(redis({ url }), { wait: '60s' });
  const client = new Redis(url);
  await locks.using('warm-up', () => undefined);
  const leadsMs: number[] = [];
  let grants = 0;
  let sampleAt = (await waitForStart()) + SAMPLE_MS;
  const until = sampleAt - SAMPLE_MS + ms;
  const worker = async (): Promise<void> => {
    while (monotonicMs() < until) {
      const lease = await locks.acquire('key');
      grants++;
      if (monotonicMs() > sampleAt) {
        sampleAt = monotonicMs() + SAMPLE_MS;
        leadsMs.push(Number(lease.token) / 1000 - (await getServerTimeMs(client)));
      }
      await lease.release();
    }
  };
  await Promise.all(Array.from({ length: workers }, worker));
  client.disconnect();
  await locks.close();
  return { grants, leadsMs };
}

async function getServerTimeMs(client: Redis): Promise<number> {
  const [seconds = NaN, micros = NaN] = await client.time();
  return seconds * 1000 + micros / 1000;
}

export interface LeakOptions {
  readonly url: string;
  readonly grants: number;
  readonly keys: number;
}

export interface LeakResult {
  readonly heapBefore: number;
  readonly heapAfter: number;
  readonly serverBefore: number;
  readonly serverAfter: number;
  /** The number of keys that remain on the server, other than token floors. */
  readonly remainingKeys: number;
}

const WORKERS = 500;
const FLOOR_PREFIX = 'nestjs-locked:floor';
/** Redis shrinks its hash tables and buffers some time after their last use. */
const SHRINK_MS = 5_000;

/** Acquires and releases many keys, and reports the memory use of client and server before and after. */
export async function measureLeaks({ url, grants, keys }: LeakOptions): Promise<LeakResult> {
  const locks = new Locker(redis({ url }));
  const client = new Redis(url);
  const grantMany = async (count: number): Promise<void> => {
    let next = 0;
    const worker = async (): Promise<void> => {
      for (let i = next++; i < count; i = next++) await locks.using(`key ${i % keys}`, () => undefined);
    };
    await Promise.all(Array.from({ length: WORKERS }, worker));
  };
  // Warm up first, so that compiled code and grown pools do not count as leaks.
  await grantMany(Math.ceil(grants / 10));
  await deleteFloorsAndCountKeys(client);
  const [heapBefore, serverBefore] = [getHeapUsed(), await getServerMemory(client)];
  await grantMany(grants);
  const remainingKeys = await deleteFloorsAndCountKeys(client);
  const [heapAfter, serverAfter] = [getHeapUsed(), await getServerMemory(client)];
  client.disconnect();
  await locks.close();
  return { heapBefore, heapAfter, serverBefore, serverAfter, remainingKeys };
}

/**
 * Deletes the token floors, which would expire after a day, waits for Redis to shrink, and counts the remaining keys.
 */
async function deleteFloorsAndCountKeys(client: Redis): Promise<number> {
  for await (const found of client.scanStream({ match: `${FLOOR_PREFIX}*`, count: 10_000 })) {
    const floors = found as string[];
    if (floors.length > 0) await client.del(floors);
  }
  await pause(SHRINK_MS);
  return await client.dbsize();
}

/** Returns the server's memory use. Clears the slow log first, because it retains commands with many keys. */
async function getServerMemory(client: Redis): Promise<number> {
  await client.slowlog('RESET');
  return Number(/^used_memory:(\d+)/m.exec(await client.info('memory'))?.[1]);
}

/** Returns the heap size after a garbage collection. V8 only exposes `gc()` when a flag is set. */
function getHeapUsed(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  return process.memoryUsage().heapUsed;
}
