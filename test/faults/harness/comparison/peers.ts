/* The other lock libraries. Each holder uses every sign of a lost lock that its library offers. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { Redis } from 'ioredis';
import type { Hold, Library, Timing } from './library.js';
import type { RedlockClient, RedlockModule, VerrouModule, VerrouRedisModule } from './peers.types.js';
import { KEY } from './settings.js';

export const redlockUsing: Library = {
  name: 'redlock, using()',
  folder: 'node_modules/redlock',
  configuration:
    '`using()` extends the lock automatically, and the holder checks `signal.aborted`. `retryCount` is 0 and the ' +
    'caller retries, because retries inside redlock would delay the signal and count the wait against the lease. ' +
    'The signal aborts when an extension fails after the expiry, so up to one command timeout late.',
  redisKey: KEY,
  async open(client, timing) {
    const redlock = await createRedlock(client, timing);
    return (key, work) => redlock.using([key], timing.leaseMs, (signal) => work({ isHeld: () => !signal.aborted }));
  },
};

export const redlockExtend: Library = {
  name: 'redlock, extend()',
  folder: 'node_modules/redlock',
  configuration:
    '`acquire()` with the same settings. The application calls `extend()` on a timer, and the holder stops when an ' +
    'extension fails or `lock.expiration` has passed.',
  redisKey: KEY,
  async open(client, timing) {
    const redlock = await createRedlock(client, timing);
    return async (key, work) => {
      let lock = await redlock.acquire([key], timing.leaseMs);
      await extendDuring(work, timing, {
        extend: async () => void (lock = await lock.extend(timing.leaseMs)),
        isExpired: () => lock.expiration <= Date.now(),
      });
      await lock.release();
    };
  },
};

export const redisSemaphore: Library = {
  name: 'redis-semaphore',
  folder: 'node_modules/redis-semaphore',
  configuration:
    '`Mutex` with `refreshInterval` and `onLockLost`, and the holder checks `isAcquired`. A refresh that fails with ' +
    'an error is an unhandled rejection; the application catches it and stops the holder.',
  redisKey: `mutex:${KEY}`,
  async open(client, timing) {
    const { Mutex } = await import('redis-semaphore');
    return async (key, work) => {
      let isLost = false;
      const onLockLost = (): void => void (isLost = true);
      const mutex = new Mutex(client, key, {
        lockTimeout: timing.leaseMs,
        refreshInterval: timing.renewalMs,
        retryInterval: timing.retryMs,
        onLockLost,
      });
      await mutex.acquire();
      process.on('unhandledRejection', onLockLost);
      await work({ isHeld: () => mutex.isAcquired && !isLost });
      process.off('unhandledRejection', onLockLost);
      await mutex.release();
    };
  },
};

export const verrou: Library = {
  name: 'Verrou',
  folder: 'tools/bench/node_modules/@verrou/core',
  configuration:
    'The Redis driver. Verrou does not extend locks automatically, so the application calls `extend()` on a timer. ' +
    'The holder stops when an extension fails or `isExpired()` is true.',
  redisKey: KEY,
  async open(connection, timing) {
    const { Verrou } = await importTool<VerrouModule>('@verrou/core');
    const { redisStore } = await importTool<VerrouRedisModule>('@verrou/core/drivers/redis');
    const locks = new Verrou({ default: 'redis', stores: { redis: { driver: redisStore({ connection }) } } });
    return async (key, work) => {
      const lock = locks.createLock(key, timing.leaseMs);
      if (!(await lock.acquire({ retry: { delay: timing.retryMs } }))) return;
      await extendDuring(work, timing, lock);
      await lock.release();
    };
  },
};

async function createRedlock(client: Redis, timing: Timing): Promise<RedlockClient> {
  const { default: Redlock } = await importUntyped<RedlockModule>('redlock');
  return new Redlock([client], { retryCount: 0, automaticExtensionThreshold: timing.leaseMs - timing.renewalMs });
}

/** Runs the work, and extends the lock until the work ends or an extension fails. */
async function extendDuring(
  work: (hold: Hold) => Promise<void>,
  timing: Timing,
  lock: { extend(): Promise<void>; isExpired(): boolean },
): Promise<void> {
  const done = new AbortController();
  let isExtending = true;
  const keepExtending = async (): Promise<never> => {
    for (;;) {
      await sleep(timing.renewalMs, undefined, { signal: done.signal });
      await lock.extend();
    }
  };
  const extensions = keepExtending().catch(() => (isExtending = false));
  await work({ isHeld: () => isExtending && !lock.isExpired() });
  done.abort();
  await extensions;
}

/** Imports a package that `npm run faults -- --compare` has installed in tools/bench. */
function importTool<Module>(name: string): Promise<Module> {
  return importUntyped(pathToFileURL(createRequire(resolve('tools/bench/package.json')).resolve(name)).href);
}

function importUntyped<Module>(specifier: string): Promise<Module> {
  return import(specifier) as Promise<Module>;
}
