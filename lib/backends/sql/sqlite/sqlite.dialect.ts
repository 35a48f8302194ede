import { access } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Awaitable, Dialect, LockTable } from '../table/lock-table.js';
import { quoteIdentifier } from '../../../sql-common/engine.js';
import { diagnoseSqlite } from '../../../sql-common/sqlite.diagnosis.js';
import { markTableName } from '../marks/mark-table.name.js';
import { buildMarkTableDdl, markStatements } from '../marks/mark.statements.js';
import { MarkTable } from '../marks/mark.table.js';
import { betterSqlite3 } from './engines/better-sqlite3.engine.js';
import { libsql } from './engines/libsql.engine.js';
import { nodeSqlite } from './engines/node-sqlite.engine.js';
import type { SqliteEngine, SqliteHandle } from './engines/sqlite.handle.js';
import { SqliteRunner } from './sqlite.runner.js';
import { lockTableDdl, sqliteMarkDialect, sqliteStatements } from './sqlite.statements.js';
import { SqliteTable } from './sqlite.table.js';
import { WakeFiles } from './wake-files.js';

/** Rows of one lock per page: a commit writes one page, and a checkpoint that writes less stalls less. */
const PAGE_BYTES = 1024;

export interface SqliteSettings {
  readonly file: string;
  readonly table: string;
  readonly synchronous: 'normal' | 'full';
  /** Finds the engine, when the file is opened. Default: the one that is installed. */
  readonly engine?: () => Awaitable<SqliteEngine>;
}

/** SQLite over a connection of our own, which stays open. */
export class SqliteDialect implements Dialect {
  readonly name = 'sqlite';
  readonly diagnose = diagnoseSqlite;

  constructor(private readonly settings: SqliteSettings) {}

  async open(): Promise<LockTable> {
    const { file, table, engine = installedEngine } = this.settings;
    const open = await engine();
    // Drivers have no code for a folder that is missing.
    await access(dirname(file));
    const handle = open(file);
    try {
      this.#prepare(handle);
      const runner = new SqliteRunner(handle);
      return new SqliteTable(sqliteStatements(table), runner, new WakeFiles(`${file}-wake`), this.#marksOf(runner));
    } catch (error) {
      handle.close();
      throw error;
    }
  }

  #prepare(handle: SqliteHandle): void {
    // SQLite would wait by stopping the event loop: it must not, we try again instead.
    handle.exec('PRAGMA busy_timeout = 0');
    handle.exec(`PRAGMA page_size = ${PAGE_BYTES}`);
    handle.exec('PRAGMA journal_mode = WAL');
    handle.exec(`PRAGMA synchronous = ${this.settings.synchronous}`);
    handle.exec(lockTableDdl(this.settings.table));
  }

  #marksOf(runner: SqliteRunner): MarkTable {
    const table = quoteIdentifier('sqlite', markTableName(this.settings.table));
    return new MarkTable(markStatements(table, sqliteMarkDialect), {
      prepare: () => runner.handle.exec(buildMarkTableDdl(table, sqliteMarkDialect)),
      isMissing: () => false,
      run: (statement, params) => {
        if (statement.columns.length > 0) return runner.get(statement, params);
        // A power cut ends every lock anyway, but job records must survive it.
        runner.handle.exec('PRAGMA synchronous = full');
        try {
          runner.update(statement, params);
        } finally {
          runner.handle.exec(`PRAGMA synchronous = ${this.settings.synchronous}`);
        }
        return undefined;
      },
    });
  }
}

/** Picks the same engine for every file, because two engines in one process do not see each other's file locks. */
async function installedEngine(): Promise<SqliteEngine> {
  const engine = (await betterSqlite3()) ?? (await libsql()) ?? nodeSqlite();
  if (engine) return engine;
  throw Object.assign(new Error('There is no engine for SQLite files.'), { code: 'NO_ENGINE' });
}
