import { Redis } from 'ioredis';
import { createLock, LockAcquisitionError, LockReleaseError } from 'ioredis-lock';
import { wasStillHeld } from '../support/adapter.js';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

export function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): LockAdapter {
  const client = new Redis(url);
  const options = { timeout: leaseMs, retries: Math.ceil(waitMs / retryMs), delay: retryMs };
  return {
    acquire: async (key) => {
      const lock = createLock(client, options);
      try {
        await lock.acquire(key);
      } catch (error) {
        if (error instanceof LockAcquisitionError) return undefined;
        throw error;
      }
      return () => wasStillHeld(lock.release(), LockReleaseError);
    },
    close: async () => {
      await client.quit();
    },
  };
}
