import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

const COMPARE_AND_DELETE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";

/** Baseline for a Redis lock: retries `SET NX PX` to acquire, and releases with a compare-and-delete script. */
export function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): LockAdapter {
  const client = new Redis(url, { scripts: { release: { lua: COMPARE_AND_DELETE, numberOfKeys: 1 } } });
  // The types of ioredis do not include the methods that it creates for scripts.
  const scripts = client as Redis & { release(key: string, owner: string): Promise<number> };
  return {
    acquire: async (key) => {
      const owner = randomUUID();
      const deadline = performance.now() + waitMs;
      while ((await client.set(key, owner, 'PX', leaseMs, 'NX')) === null) {
        if (performance.now() > deadline) return undefined;
        await pause(retryMs);
      }
      return async () => (await scripts.release(key, owner)) === 1;
    },
    close: async () => {
      await client.quit();
    },
  };
}
