import { Redis } from 'ioredis';
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import type { Metrics } from '../../support/benchmark.js';
import { keyName, timePairs } from '../../support/pairs.js';

interface LatencyOptions {
  readonly url: string;
  readonly ms: number;
  readonly awaitRelease: boolean;
}

export async function timePings({ url, ms }: LatencyOptions): Promise<Metrics> {
  const client = new Redis(url);
  const metrics = await timePairs(ms, async () => {
    await client.ping();
  });
  await client.quit();
  return metrics;
}

export async function timeCalls({ url, ms, awaitRelease }: LatencyOptions): Promise<Metrics> {
  const locks = new Locker(redis({ url }));
  let call = 0;
  const metrics = await timePairs(ms, () => locks.using(keyName(call++), { awaitRelease }, () => undefined));
  await locks.close();
  return metrics;
}
