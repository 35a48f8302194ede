import { Redis } from 'ioredis';
import Redlock, { ExecutionError, type Lock } from 'redlock';
import { wasStillHeld } from '../support/adapter.js';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

export function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): LockAdapter {
  const client = new Redis(url);
  const retryCount = Math.ceil(waitMs / retryMs);
  const redlock = new Redlock([client], { retryCount, retryDelay: retryMs, retryJitter: retryMs / 2 });
  return {
    acquire: async (key) => {
      let lock: Lock;
      try {
        lock = await redlock.acquire([key], leaseMs);
      } catch (error) {
        if (error instanceof ExecutionError) return undefined;
        throw error;
      }
      // No retries: by default, Redlock keeps retrying the release of a lock that has expired.
      return () => wasStillHeld(redlock.release(lock, { retryCount: 0 }), ExecutionError);
    },
    close: () => redlock.quit(),
  };
}
