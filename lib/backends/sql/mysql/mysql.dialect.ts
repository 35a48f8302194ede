import { LockBackendError } from '../../../core/contract/errors.js';
import { quoteIdentifier } from '../../../sql-common/engine.js';
import { ConnectionScheduler } from '../pool/connection-scheduler.js';
import type { Dialect, LockTable } from '../table/lock-table.js';
import { markTableName } from '../marks/mark-table.name.js';
import { markStatements, buildMarkTableDdl } from '../marks/mark.statements.js';
import { MarkTable } from '../marks/mark.table.js';
import {
  closeOnError,
  getDriverTimeoutMs,
  KEEP_ALIVE_MS,
  prepareTable,
  type RunSql,
  type ServerSettings,
} from '../pool/server.js';
import { MariadbBatches } from './mariadb.batches.js';
import { diagnoseMysql } from '../../../sql-common/mysql.diagnosis.js';
import { type Mysql2Pool, MysqlPool } from './mysql.pool.js';
import { MysqlRunner } from './mysql.runner.js';
import { lockTableDdl, mysqlMarkDialect, mysqlStatements } from './mysql.statements.js';
import { MysqlTable } from './mysql.table.js';
import { getSessionSetup } from './session-setup.js';

const MIN_MYSQL_VERSION = 8;
const MIN_MARIADB_VERSION = 10.6;
/** Batches are not tested on older versions of MariaDB. */
const MIN_BATCH_VERSION = 10.11;

const CREATE_TABLE_ERRORS = { forbidden: ['ER_TABLEACCESS_DENIED_ERROR'], existing: [] };

/**
 * The dialect for MySQL and MariaDB. It uses a small dedicated mysql2 pool. These servers have no notifications, so
 * waiters poll.
 */
export class MysqlDialect implements Dialect {
  /** MariaDB uses this name too, because the table is the same and the fencing tokens are comparable. */
  readonly name = 'mysql';
  readonly hasQueue = true;
  readonly diagnose = diagnoseMysql;
  readonly #table: string;
  readonly #markTable: string;

  constructor(private readonly settings: ServerSettings<Mysql2Pool>) {
    this.#table = quoteIdentifier('mysql', settings.table);
    this.#markTable = quoteIdentifier('mysql', markTableName(settings.table));
  }

  async open(operationTimeoutMs?: number): Promise<LockTable> {
    const timeoutMs = getDriverTimeoutMs(operationTimeoutMs);
    const { poolSize } = this.settings;
    const driverPool = await this.settings.openPool({
      connectionLimit: poolSize,
      connectTimeout: timeoutMs,
      enableKeepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
      // The table stores keys as bytes, so every process must use the same encoding.
      charset: 'utf8mb4',
      // Tokens can exceed `Number.MAX_SAFE_INTEGER`.
      supportBigNumbers: true,
      bigNumberStrings: true,
      // Override any custom result format in the application's connection options.
      typeCast: true,
      nestTables: false,
      rowsAsArray: false,
    });
    const pool = new MysqlPool(driverPool, timeoutMs);
    const checked = this.#checkServer(pool).then((version) => supportsBatches(pool, version));
    const hasBatches = await closeOnError(checked, () => pool.close());
    const scheduler = new ConnectionScheduler(poolSize, timeoutMs);
    const batches = hasBatches ? new MariadbBatches(pool, scheduler, this.#table) : undefined;
    const runner = new MysqlRunner(pool, scheduler);
    return new MysqlTable(
      mysqlStatements(this.#table, this.#markTable),
      runner,
      this.#createMarkTable(pool, runner),
      batches,
    );
  }

  #createMarkTable(pool: MysqlPool, runner: MysqlRunner): MarkTable {
    const table = this.#markTable;
    return new MarkTable(markStatements(table, mysqlMarkDialect), {
      prepare: () =>
        this.#prepareTable((sql) => pool.execute(sql, []), table, 'mark', buildMarkTableDdl(table, mysqlMarkDialect)),
      isMissing: (error) => diagnoseMysql(error).kind === 'unprepared',
      run: async (statement, params, priority) => (await runner.select(priority, statement, params)).row,
    });
  }

  #prepareTable(run: RunSql, table: string, column: string, ddl: string): Promise<void> {
    const createDdl = this.settings.createTable ? ddl : undefined;
    return prepareTable(run, { table, column, ddl: createDdl, createErrors: CREATE_TABLE_ERRORS });
  }

  /**
   * Prepares the lock table and checks the server's configuration, so that a problem is reported before the first lock.
   *
   * @returns the server version
   */
  async #checkServer(pool: MysqlPool): Promise<string> {
    const run = (sql: string) => pool.execute(sql, []);
    const { result } = await run(
      'SELECT VERSION(), @@autocommit, @@innodb_flush_log_at_trx_commit, @@sql_mode, @@sql_safe_updates',
    );
    const [[version, autocommit, flush, sqlMode, safeUpdates]] = result as [
      [string, number | string, number | string, string | null, number | string],
    ];
    pool.sessionSetup = getSessionSetup(sqlMode, Number(safeUpdates) === 1);
    await this.#prepareTable(run, this.#table, 'owner', lockTableDdl(this.#table));
    const configError = (message: string) =>
      new LockBackendError(message, { outcome: 'not-applied', backend: this.name });
    const [product, minimum] = /mariadb/i.test(version)
      ? ['MariaDB', MIN_MARIADB_VERSION]
      : ['MySQL', MIN_MYSQL_VERSION];
    if (isOlder(version, minimum)) {
      throw configError(
        `Server version ${version} is too old for locks. Upgrade to ${product} ${String(minimum)} or newer.`,
      );
    }
    if (Number(autocommit) !== 1) {
      throw configError(
        'autocommit is off on the lock connections, so locks would never be committed. Enable autocommit for this database user, or on the server.',
      );
    }
    if (Number(flush) !== 1) {
      this.settings.onWarning(
        'innodb_flush_log_at_trx_commit is not 1. After a server crash, the latest grants can be lost, and a lock that is still held can be granted again. Set it to 1.',
      );
    }
    return version;
  }
}

async function supportsBatches(pool: MysqlPool, version: string): Promise<boolean> {
  if (!/mariadb/i.test(version) || isOlder(version, MIN_BATCH_VERSION)) return false;
  const { result } = await pool.execute('SELECT @@binlog_format', []);
  // With statement-based replication, MariaDB logs a warning for every INSERT … SELECT … ON DUPLICATE KEY.
  return (result as [[string]])[0][0] !== 'STATEMENT';
}

/** Compares the major and minor version. For example, "10.11.16-MariaDB" is older than 11, but not older than 10.6. */
function isOlder(version: string, minimum: number): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number.parseFloat);
  const [minMajor = 0, minMinor = 0] = String(minimum).split('.').map(Number);
  return major < minMajor || (major === minMajor && minor < minMinor);
}
