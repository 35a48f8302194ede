import { E_LOCK_NOT_OWNED, Verrou } from '@verrou/core';
import { redisStore } from '@verrou/core/drivers/redis';
import { Redis } from 'ioredis';
import { wasStillHeld } from '../support/adapter.js';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

export function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): LockAdapter {
  const client = new Redis(url);
  const verrou = new Verrou({ default: 'redis', stores: { redis: { driver: redisStore({ connection: client }) } } });
  const retry = { delay: retryMs, timeout: waitMs };
  return {
    acquire: async (key) => {
      const lock = verrou.createLock(key, leaseMs);
      return (await lock.acquire({ retry })) ? () => wasStillHeld(lock.release(), E_LOCK_NOT_OWNED) : undefined;
    },
    close: async () => {
      await client.quit();
    },
  };
}
