import { betterSqlite3 } from './better-sqlite3.engine.js';
import { libsql } from './libsql.engine.js';
import { nodeSqlite } from './node-sqlite.engine.js';
import type { SqliteEngine } from './sqlite.handle.js';

/**
 * The engine of this process: the first one that is installed, else Node's own, for every file. Two of them in one process do
 * not see each other's locks on a file; in several processes they do.
 *
 * @throws Error with the code `NO_ENGINE` when there is none
 */
export async function installedEngine(): Promise<SqliteEngine> {
  const engine = (await betterSqlite3()) ?? (await libsql()) ?? nodeSqlite();
  if (engine) return engine;
  throw Object.assign(new Error('There is no engine for SQLite files.'), { code: 'NO_ENGINE' });
}
