import { setTimeout as pause } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { redis } from 'nestjs-locked/redis';

export interface HoldOptions {
  /** The URL of a Redis server. Default: the memory backend. */
  readonly url?: string;
  readonly keys: number;
  readonly ms: number;
}

export interface HoldResult {
  /** The fraction of one core that the process uses while it only holds its keys. */
  readonly cpu: number;
  /** The time from requesting all keys concurrently until the last grant. */
  readonly grantedMs: number;
}

/** Acquires many keys concurrently, and measures the CPU cost of renewing them. */
export async function holdKeys({ url, keys, ms }: HoldOptions): Promise<HoldResult> {
  const quota = { held: keys, waiting: keys };
  const locks = new Locker(url === undefined ? memory() : redis({ url }), { quota });
  await locks.using('warm-up', () => undefined);
  const requested = performance.now();
  const leases = await Promise.all(Array.from({ length: keys }, (_, i) => locks.acquire(`key ${i}`)));
  const grantedMs = performance.now() - requested;
  // Skip the first renewals, which come in a burst because the keys were granted together.
  await pause(ms / 2);
  const since = performance.now();
  const before = process.cpuUsage();
  await pause(ms);
  const { user, system } = process.cpuUsage(before);
  const cpu = (user + system) / 1000 / (performance.now() - since);
  const lost = leases.filter((lease) => lease.state !== 'held').length;
  if (lost > 0) throw new Error(`${lost} of ${keys} leases were no longer held at the end of the run.`);
  await Promise.all(leases.map((lease) => lease.release()));
  await locks.close();
  return { cpu, grantedMs };
}
