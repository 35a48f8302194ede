// Adapters for the Node lock clients. In Redis, all of them store a lock as a plain string at `mutex:<key>`. In
// ZooKeeper, nestjs-locked uses the queue under `/shared/<key>`, as kazoo and Curator do.
//
// `acquire(key, waitMs)` tries only once if `waitMs` is 0. It returns a release function, or undefined if the key is
// busy.
import { Redis } from 'ioredis';
import { isLockError, Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import { zookeeper } from 'nestjs-locked/zookeeper';
import { Mutex, TimeoutError } from 'redis-semaphore';
import Redlock, { ExecutionError } from 'redlock';

const LEASE_MS = 10_000;
const toRedisKey = (key) => `mutex:${key}`;

/** Returns the result of `work`, or undefined if it fails because the key is busy. */
async function unlessBusy(work, isBusy) {
  try {
    return await work();
  } catch (error) {
    if (isBusy(error)) return undefined;
    throw error;
  }
}

function createBackend({ url, ...options }) {
  if (url.startsWith('zookeeper:')) return zookeeper({ ...options, url, pathOf: (key) => `/shared/${key}` });
  return redis({ ...options, url, keyOf: toRedisKey });
}

function nestjsLocked(settings) {
  const locks = new Locker(createBackend(settings), { lease: LEASE_MS });
  const isBusy = (error) => isLockError(error) && ['LOCK_BUSY', 'LOCK_TIMEOUT'].includes(error.code);
  return {
    acquire: (key, waitMs, mode = 'exclusive') =>
      unlessBusy(async () => {
        const lease = await locks.acquire(key, { wait: waitMs, mode });
        return () => lease.release();
      }, isBusy),
    close: () => locks.close(),
  };
}

function redlock({ url, retryMs, jitterMs = 0 }) {
  const client = new Redis(url);
  const locks = new Redlock([client], { retryDelay: retryMs, retryJitter: jitterMs });
  return {
    acquire: (key, waitMs) =>
      unlessBusy(
        async () => {
          const lock = await locks.acquire([toRedisKey(key)], LEASE_MS, { retryCount: Math.ceil(waitMs / retryMs) });
          return () => lock.release();
        },
        (error) => error instanceof ExecutionError,
      ),
    close: () => locks.quit(),
  };
}

function redisSemaphore({ url, retryMs }) {
  const client = new Redis(url);
  return {
    acquire: async (key, waitMs) => {
      const limits = waitMs === 0 ? { acquireAttemptsLimit: 1 } : { acquireTimeout: waitMs };
      const mutex = new Mutex(client, key, { lockTimeout: LEASE_MS, retryInterval: retryMs, ...limits });
      const acquireMutex = async () => {
        await mutex.acquire();
        return () => mutex.release();
      };
      return unlessBusy(acquireMutex, (error) => error instanceof TimeoutError);
    },
    close: () => client.quit(),
  };
}

/** A client that does not lock at all. It proves that a test can fail. */
function none() {
  return { acquire: async () => async () => undefined, close: async () => undefined };
}

export const clients = { 'nestjs-locked': nestjsLocked, redlock, 'redis-semaphore': redisSemaphore, none };
