import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { backendFromUrl } from '../test/support/clients/backend-from-url.js';
import type { Metrics } from './support/benchmark.js';
import { median } from './support/statistics.js';

const SAMPLES = 9;
const TIMEOUT_MS = 30_000;

/** Measures `list()` from another connection, while `lockers` Lockers each hold a key. */
export async function listLocks({ url, lockers }: { url: string; lockers: number }): Promise<Metrics> {
  const backend = await backendFromUrl(url);
  const holders = Array.from({ length: lockers }, () => new Locker(backend));
  const operator = new Locker(await backendFromUrl(url));
  await Promise.all([backend.ping(), operator.ping()]);
  const started = performance.now();
  const leases = await Promise.all(holders.map((holder, index) => holder.acquire(`key:${String(index)}`)));
  const countListed = async (): Promise<number> => (await operator.list()).locks.length;
  while ((await countListed()) < lockers) {
    if (performance.now() - started > TIMEOUT_MS) throw new Error('list() did not find all Lockers.');
    await sleep(100);
  }
  const visibleMs = performance.now() - started;
  const samples: number[] = [];
  while (samples.length < SAMPLES) {
    const sentAt = performance.now();
    if ((await countListed()) !== lockers) throw new Error('list() lost a Locker.');
    samples.push(performance.now() - sentAt);
    // Spreads the samples over the heartbeat interval.
    await sleep(1_000 / SAMPLES);
  }
  await Promise.all(leases.map((lease) => lease.release()));
  await Promise.all([operator, ...holders].map((locker) => locker.close()));
  return { 'ms per list()': median(samples), 'slowest ms': Math.max(...samples), 'all visible after ms': visibleMs };
}
