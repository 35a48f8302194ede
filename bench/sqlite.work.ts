import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import type BetterSqlite3 from 'better-sqlite3';
import { Locker } from 'nestjs-locked/core';
import { lockTableDdl, sqlite } from 'nestjs-locked/typeorm';
import type { Metrics } from './support/benchmark.js';
import { type Workload, type GrantLog, runWorkload } from './support/workload.js';
import { createLockerAdapter } from './support/locker.adapter.js';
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

export interface SqliteWorkload extends Workload, SqliteOptions {
  readonly ms: number;
}

export interface SqliteWorkloadResult {
  readonly log: GrantLog;
  readonly statements: number;
}

/** Runs the workers of one process. They contend for one key, with an empty critical section. */
export async function runWorkers({ file, ...workload }: SqliteWorkload): Promise<SqliteWorkloadResult> {
  const statements = countStatements();
  const locks = new Locker(sqlite({ file }), { wait: '60s' });
  await locks.using(`warm-up ${String(process.pid)}`, () => undefined);
  const before = statements();
  const log = await runWorkload(createLockerAdapter(locks), workload);
  const used = statements() - before;
  await locks.close();
  return { log, statements: used };
}

/** Patches better-sqlite3 to count the statements that this process runs. Returns a function that reads the count. */
function countStatements(): () => number {
  let count = 0;
  const database = openDatabase(':memory:');
  const prototype = Object.getPrototypeOf(database.prepare('SELECT 1')) as Record<
    string,
    (...args: unknown[]) => unknown
  >;
  for (const name of ['run', 'get', 'all']) {
    const original = prototype[name];
    prototype[name] = function (this: unknown, ...args: unknown[]): unknown {
      count++;
      return original?.apply(this, args);
    };
  }
  database.close();
  return () => count;
}
