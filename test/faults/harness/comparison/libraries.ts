import type { Library } from './library.js';
import { redisSemaphore, redlockExtend, redlockUsing, verrou } from './peers.js';
import { KEY, LEASE_MS } from './settings.js';

export const nestjsLocked: Library = {
  name: 'nestjs-locked',
  configuration: '`using()` with default options apart from the lease. The holder calls `assertHeld()`.',
  redisKey: `lock:${KEY}`,
  async open(client) {
    const { Locker, LockLostError } = await import('nestjs-locked/core');
    const { redis } = await import('nestjs-locked/redis');
    const locker = new Locker(redis({ client }), { lease: LEASE_MS });
    return (work) =>
      locker.using(KEY, (lease) =>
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
  },
};

/** Proves that the measurements detect overlaps and lost updates. */
export const noLock: Library = {
  name: 'no lock',
  configuration: 'The control. It runs the same work without a lock.',
  open: () => Promise.resolve((work) => work({ isHeld: () => true })),
};

export const LIBRARIES: readonly Library[] = [nestjsLocked, redlockUsing, redlockExtend, redisSemaphore, verrou];
