import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import type BetterSqlite3 from 'better-sqlite3';
import { Locker } from 'nestjs-locked/core';
import { sqlite } from 'nestjs-locked/sqlite';
import { lockTableDdl } from 'nestjs-locked/typeorm';
import type { Metrics } from './support/benchmark.js';
import { timePairs } from './support/pairs.js';

// `npm run bench` provides it through NODE_PATH, which `import` ignores.
const openDatabase = (file: string): BetterSqlite3.Database =>
  (createRequire(import.meta.url)('better-sqlite3') as typeof BetterSqlite3)(file);

export interface SqliteOptions {
  readonly file: string;
  /** How long to measure, in ms. */
  readonly ms: number;
}

/** Baseline for a lock in a table: inserts and deletes a row, on a single connection. */
export async function barePairs({ file, ms }: SqliteOptions): Promise<Metrics> {
  const database = openDatabase(file);
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = NORMAL');
  database.exec(lockTableDdl('better-sqlite3', 'bare'));
  const insert = database.prepare(
    'INSERT INTO bare (name, owner, first_token, last_token, expires_at) VALUES (?, ?, ?, ?, ?)',
  );
  const remove = database.prepare('DELETE FROM bare WHERE name = ? AND owner = ?');
  const metrics = await timePairs(ms, () => {
    const owner = randomUUID();
    const now = Date.now();
    insert.run('key', owner, now * 1000, now * 1000 + 63, now + 10_000);
    remove.run('key', owner);
    return Promise.resolve();
  });
  database.close();
  return metrics;
}

export async function lockedPairs({ file, ms }: SqliteOptions): Promise<Metrics> {
  const locks = new Locker(sqlite({ file }));
  const metrics = await timePairs(ms, async () => {
    const lease = await locks.acquire('key');
    await lease.release();
  });
  await locks.close();
  return metrics;
}
