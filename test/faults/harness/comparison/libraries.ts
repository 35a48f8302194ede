import type { LockerOptions } from 'nestjs-locked/core';
import type { RedisLockOptions } from 'nestjs-locked/redis';
import type { Library, WithLock } from './library.js';
import { redisSemaphore, redlockExtend, redlockUsing, verrou } from './peers.js';
import { KEY } from './settings.js';

export const nestjsLocked: Library = {
  name: 'nestjs-locked',
  configuration: '`using()` with default options apart from the lease. The holder calls `assertHeld()`.',
  redisKey: `lock:${KEY}`,
  open: (client, { leaseMs }) => openLocker({ client }, { lease: leaseMs }),
};

/** Proves that the measurements detect overlaps and lost updates. */
export const noLock: Library = {
  name: 'no lock',
  configuration: 'The control. It runs the same work without a lock.',
  open: () => Promise.resolve((_key, work) => work({ isHeld: () => true })),
};

export const LIBRARIES: readonly Library[] = [nestjsLocked, redlockUsing, redlockExtend, redisSemaphore, verrou];

export async function openLocker(redisOptions: RedisLockOptions, lockerOptions?: LockerOptions): Promise<WithLock> {
  const { Locker, LockLostError } = await import('nestjs-locked/core');
  const { redis } = await import('nestjs-locked/redis');
  const locker = new Locker(redis(redisOptions), lockerOptions);
  return (key, work) =>
    locker.using(key, (lease) =>
      work({
        token: String(lease.token),
        isHeld() {
          try {
            lease.assertHeld();
            return true;
          } catch (error) {
            if (error instanceof LockLostError) return false;
            throw error;
          }
        },
      }),
    );
}
