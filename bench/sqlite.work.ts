import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import BetterSqlite3 from 'better-sqlite3';
import { Locker } from 'nestjs-locked/core';
import { sqlite } from 'nestjs-locked/sqlite';
import { lockTableDdl } from 'nestjs-locked/typeorm';
import type { Measure } from './support/benchmark.js';
import { preparePairs } from './support/pairs.js';

const getOwnFile = (folder: string): string => join(folder, `${String(process.pid)}.db`);

/** Baseline for a lock in a table: inserts and deletes a row, on a single connection. */
export function barePairs(folder: string): Promise<Measure> {
  const database = new BetterSqlite3(getOwnFile(folder));
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = NORMAL');
  database.exec(lockTableDdl('better-sqlite3', 'bare'));
  const insert = database.prepare(
    'INSERT INTO bare (name, owner, first_token, last_token, expires_at) VALUES (?, ?, ?, ?, ?)',
  );
  const remove = database.prepare('DELETE FROM bare WHERE name = ? AND owner = ?');
  return preparePairs(() => {
    const owner = randomUUID();
    const now = Date.now();
    insert.run('key', owner, now * 1000, now * 1000 + 63, now + 10_000);
    remove.run('key', owner);
    return Promise.resolve();
  });
}

export function lockedPairs(folder: string): Promise<Measure> {
  const locks = new Locker(sqlite({ file: getOwnFile(folder) }));
  return preparePairs(async () => {
    const lease = await locks.acquire('key');
    await lease.release();
  });
}
