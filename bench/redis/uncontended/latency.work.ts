import { Redis } from 'ioredis';
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import type { Figures } from '../support/bench.js';
import { nameOf, timePairs } from '../support/pairs.js';

interface LatencyOptions {
  readonly url: string;
  readonly ms: number;
  readonly awaitRelease: boolean;
}

export async function pings({ url, ms }: LatencyOptions): Promise<Figures> {
  const client = new Redis(url);
  const figures = await timePairs(ms, async () => {
    await client.ping();
  });
  await client.quit();
  return figures;
}

export async function calls({ url, ms, awaitRelease }: LatencyOptions): Promise<Figures> {
  const locks = new Locker(redis({ url }));
  let call = 0;
  const figures = await timePairs(ms, () => locks.using(nameOf(call++), { awaitRelease }, () => undefined));
  await locks.close();
  return figures;
}
