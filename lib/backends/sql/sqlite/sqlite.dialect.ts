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

/**
 * Lock rows are small, but a commit writes a whole page. Small pages give a checkpoint less to write, so it blocks for
 * less time.
 */
const PAGE_BYTES = 1024;

export interface SqliteSettings {
  readonly file: string;
  readonly table: string;
  readonly synchronous: 'normal' | 'full';
  /**
   * Returns the engine (the SQLite library that opens the file), and is called when the file is opened. By default, an
   * installed engine is detected.
   */
  readonly engine?: () => Awaitable<SqliteEngine>;
}

/** The dialect for SQLite. It uses one dedicated connection, which stays open. */
export class SqliteDialect implements Dialect {
  readonly name = 'sqlite';
  readonly diagnose = diagnoseSqlite;

  constructor(private readonly settings: SqliteSettings) {}

  async open(): Promise<LockTable> {
    const { file, table, engine = detectEngine } = this.settings;
    const open = await engine();
    // Check the folder first, because the drivers have no specific error code for a missing folder.
    await access(dirname(file));
    const handle = open(file);

    try {
      this.#initialize(handle);
      const runner = new SqliteRunner(handle);
      return new SqliteTable(
        sqliteStatements(table),
        runner,
        new WakeFiles(`${file}-wake`),
        this.#createMarkTable(runner),
      );
    } catch (error) {
      handle.close();
      throw error;
    }
  }

  #initialize(handle: SqliteHandle): void {
    // SQLite's busy handler would block the event loop. Fail immediately instead, and let the backend retry.
    handle.exec('PRAGMA busy_timeout = 0');
    handle.exec(`PRAGMA page_size = ${PAGE_BYTES}`);
    handle.exec('PRAGMA journal_mode = WAL');
    handle.exec(`PRAGMA synchronous = ${this.settings.synchronous}`);
    handle.exec(lockTableDdl(this.settings.table));
  }

  #createMarkTable(runner: SqliteRunner): MarkTable {
    const table = quoteIdentifier('sqlite', markTableName(this.settings.table));
    return new MarkTable(markStatements(table, sqliteMarkDialect), {
      prepare: () => runner.handle.exec(buildMarkTableDdl(table, sqliteMarkDialect)),
      isMissing: () => false,
      run: (statement, params) => {
        if (statement.columns.length > 0) return runner.get(statement, params);
        // Always flush marks to disk. A power failure stops every lock holder anyway, but job records must survive it.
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
export async function detectEngine(): Promise<SqliteEngine> {
  const engine = (await betterSqlite3()) ?? (await libsql()) ?? nodeSqlite();
  if (engine) return engine;
  throw Object.assign(new Error('This runtime has no node:sqlite. Install better-sqlite3 or libsql.'), {
    code: 'NO_ENGINE',
  });
}
