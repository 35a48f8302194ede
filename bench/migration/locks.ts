import { Redis } from 'ioredis';
import { type LockBackend, LockBusyError, Locker, LockTimeoutError } from 'nestjs-locked/core';
import { Mutex, RedlockMutex, Semaphore } from 'redis-semaphore';
import Redlock, { ExecutionError } from 'redlock';
import { open as openRaw } from '../adapters/raw.js';

const LEASE_MS = 10_000;

/** Runs `work` under a lock, or returns without running it if the key stays busy. Its connections end with the process. */
export type TryLock = (key: string, work: () => Promise<void>) => Promise<void>;

export function openLocker(backend: LockBackend, options: { wait: number; permits?: number | undefined }): TryLock {
  const locks = new Locker(backend);
  return async (key, work) => {
    try {
      await locks.using(key, options, work);
    } catch (error) {
      if (!(error instanceof LockTimeoutError || error instanceof LockBusyError)) throw error;
    }
  };
}

export function openRedlock(urls: readonly string[], retryCount: number): TryLock {
  const clients = urls.map((url) => new Redis(url));
  const redlock = new Redlock(clients, { retryCount, retryDelay: 200, retryJitter: 100 });
  return async (key, work) => {
    try {
      await redlock.using([key], LEASE_MS, work);
    } catch (error) {
      if (!(error instanceof ExecutionError)) throw error;
    }
  };
}

export function openMutex(url: string, acquireTimeout: number): TryLock {
  const client = new Redis(url);
  return (key, work) => tryWith(new Mutex(client, key, { acquireTimeout }), work);
}

export function openRedlockMutex(urls: readonly string[], acquireTimeout: number): TryLock {
  const clients = urls.map((url) => new Redis(url));
  return (key, work) => tryWith(new RedlockMutex(clients, key, { acquireTimeout }), work);
}

export function openSemaphore(url: string, acquireTimeout: number, permits: number): TryLock {
  const client = new Redis(url);
  return (key, work) => tryWith(new Semaphore(client, key, permits, { acquireTimeout }), work);
}

async function tryWith(lock: Mutex | RedlockMutex | Semaphore, work: () => Promise<void>): Promise<void> {
  if (!(await lock.tryAcquire())) return;
  await work();
  await lock.release();
}

/** @param fixedWait the `wait` of a decorator, which does not grow with each attempt */
export async function openMurlock(url: string, maxAttempts: number, fixedWait?: number): Promise<TryLock> {
  // These are slow to load, and the other recipes do not need them.
  const { NestFactory } = await import('@nestjs/core');
  const { MurLockModule, MurLockService } = await import('murlock');
  const module = MurLockModule.forRoot({ redisOptions: { url }, wait: 1000, maxAttempts, logLevel: 'error' });
  const app = await NestFactory.createApplicationContext(module, { logger: ['error'] });
  const murlock = app.get(MurLockService);
  return async (key, work) => {
    try {
      await murlock.runWithLock(key, LEASE_MS, fixedWait, work);
    } catch (error) {
      // murlock has one error class for all failures.
      if (!/after \d+ attempts/.test(String(error))) throw error;
    }
  };
}

export function openSetNx(url: string, waitMs: number, retryMs: number): TryLock {
  const adapter = openRaw({ url, leaseMs: LEASE_MS, waitMs, retryMs });
  return async (key, work) => {
    const release = await adapter.acquire(key);
    if (!release) return;
    await work();
    await release();
  };
}
