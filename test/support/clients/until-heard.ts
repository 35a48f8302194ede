import type { Redis } from 'ioredis';
import { askUntil } from '../timing/ask-until.js';

/**
 * Settles when all who wait for the lock hear of their grants. Before that they ask again and again, and Redis cannot tell
 * whether they are alive.
 *
 * @param lock the name of the lock in Redis
 */
export function untilHeard(admin: Redis, lock: string): Promise<void> {
  return askUntil(`all who wait for ${lock} hear of their grants`, async () => {
    const waiters = await admin.hvals(`nestjs-locked:waiters{${lock}}`);
    // Nobody at all would be a wrong name.
    return waiters.length > 0 && waiters.every((waiter) => waiter.endsWith(':counted'));
  });
}
