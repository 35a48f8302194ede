import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { MongoClient, MongoServerError } from 'mongodb';
import type { AdapterSettings, LockAdapter } from '../../support/adapter.js';

const DUPLICATE_KEY = 11_000;

/**
 * Baseline for a lock in MongoDB: retries `insertOne` to acquire, and releases with `deleteOne`. On a replica set, it has
 * the same write concern as nestjs-locked, and no retryable writes either. It has no TTL index, so its locks never expire.
 */
export async function open({ url, waitMs, retryMs }: AdapterSettings): Promise<LockAdapter> {
  const client = await new MongoClient(url, {
    writeConcern: { w: 'majority', journal: true },
    retryWrites: false,
  }).connect();
  const locks = client.db().collection<{ _id: string; owner: string }>('bare');
  const tryInsert = (_id: string, owner: string): Promise<boolean> =>
    locks.insertOne({ _id, owner }).then(
      () => true,
      (error: unknown) => {
        if (error instanceof MongoServerError && error.code === DUPLICATE_KEY) return false;
        throw error;
      },
    );
  return {
    acquire: async (key) => {
      const owner = randomUUID();
      const deadline = performance.now() + waitMs;
      while (!(await tryInsert(key, owner))) {
        if (performance.now() > deadline) return undefined;
        await pause(retryMs);
      }
      return async () => (await locks.deleteOne({ _id: key, owner })).deletedCount === 1;
    },
    close: () => client.close(),
  };
}
