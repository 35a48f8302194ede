import type { Redis } from 'ioredis';
import { pollUntil } from '../timing/poll-until.js';

/**
 * Resolves when all waiters for the lock are subscribed to their wake-up notifications. Until then they poll, and Redis
 * cannot check whether they are alive.
 *
 * @param lock the lock's Redis key
 */
export function untilWaitersSubscribed(admin: Redis, lock: string): Promise<void> {
  return pollUntil(`all waiters for ${lock} are subscribed`, async () => {
    const waiters = await admin.hvals(`nestjs-locked:waiters{${lock}}`);
    // An empty list must not pass: it may mean that the key is wrong.
    return waiters.length > 0 && waiters.every((waiter) => waiter.endsWith(':counted'));
  });
}
