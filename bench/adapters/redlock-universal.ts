import { Redis } from 'ioredis';
import { createLock, IoredisAdapter, LockAcquisitionError, type LockHandle } from 'redlock-universal';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

/** Uses the `lean` mode, which is the fastest according to the library's documentation. */
export function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): LockAdapter {
  const client = new Redis(url);
  const options = {
    adapter: new IoredisAdapter(client),
    ttl: leaseMs,
    retryAttempts: Math.ceil(waitMs / retryMs),
    retryDelay: retryMs,
    performance: 'lean' as const,
  };
  return {
    acquire: async (key) => {
      const lock = createLock({ ...options, key });
      let handle: LockHandle;
      try {
        handle = await lock.acquire();
      } catch (error) {
        if (error instanceof LockAcquisitionError) return undefined;
        throw error;
      }
      return () => lock.release(handle);
    },
    close: async () => {
      await client.quit();
    },
  };
}
