import { LockBackendError } from '../../../core/contract/errors.js';
import { quoteIdentifier } from '../../../sql-common/engine.js';
import { ConnectionScheduler } from '../pool/connection-scheduler.js';
import type { Dialect, LockTable } from '../table/lock-table.js';
import { markTableName } from '../marks/mark-table.name.js';
import { markStatements, buildMarkTableDdl } from '../marks/mark.statements.js';
import { MarkTable } from '../marks/mark.table.js';
import { DRIVER_TIMEOUT_MS, closeOnError, prepareTable, type RunSql, type ServerSettings } from '../pool/server.js';
import { MariadbBatches } from './mariadb.batches.js';
import { diagnoseMysql } from '../../../sql-common/mysql.diagnosis.js';
import { type Mysql2Pool, MysqlPool } from './mysql.pool.js';
import { MysqlRunner } from './mysql.runner.js';
import { lockTableDdl, mysqlMarkDialect, mysqlStatements } from './mysql.statements.js';
import { MysqlTable } from './mysql.table.js';

const OLDEST_MYSQL = 8;
const OLDEST_MARIADB = 10.6;
/** Batches are not tested on an older MariaDB. */
const OLDEST_WITH_BATCHES = 10.11;

const REFUSALS = { forbidden: ['ER_TABLEACCESS_DENIED_ERROR'], existing: [] };

/** MySQL and MariaDB through mysql2: a small pool of our own; waiters poll. */
export class MysqlDialect implements Dialect {
  /** For MariaDB too: the same table, and tokens that can be compared. */
  readonly name = 'mysql';
  readonly hasQueue = true;
  readonly diagnose = diagnoseMysql;
  readonly #table: string;
  readonly #markTable: string;

  constructor(private readonly settings: ServerSettings<Mysql2Pool>) {
    this.#table = quoteIdentifier('mysql', settings.table);
    this.#markTable = quoteIdentifier('mysql', markTableName(settings.table));
  }

  async open(): Promise<LockTable> {
    const { poolSize } = this.settings;
    const opened = await this.settings.openPool({
      connectionLimit: poolSize,
      connectTimeout: DRIVER_TIMEOUT_MS,
      enableKeepAlive: true,
      // Keys are bytes in the table: every process must mean the same bytes by them.
      charset: 'utf8mb4',
      // Tokens may be greater than a number of JavaScript can tell exactly.
      supportBigNumbers: true,
      bigNumberStrings: true,
      // The application may read its own rows in another way.
      typeCast: true,
      nestTables: false,
    });
    const pool = new MysqlPool(opened);
    const checked = this.#check(pool).then((version) => allowsBatches(pool, version));
    const hasBatches = await closeOnError(checked, () => pool.close());
    const lanes = new ConnectionScheduler(poolSize, DRIVER_TIMEOUT_MS);
    const batches = hasBatches ? new MariadbBatches(pool, lanes, this.#table) : undefined;
    const runner = new MysqlRunner(pool, lanes);
    return new MysqlTable(mysqlStatements(this.#table, this.#markTable), runner, this.#marksOf(pool, runner), batches);
  }

  #marksOf(pool: MysqlPool, runner: MysqlRunner): MarkTable {
    const table = this.#markTable;
    return new MarkTable(markStatements(table, mysqlMarkDialect), {
      prepare: () =>
        this.#prepare((sql) => pool.execute(sql, []), table, 'mark', buildMarkTableDdl(table, mysqlMarkDialect)),
      isMissing: (error) => diagnoseMysql(error).kind === 'unprepared',
      run: async (statement, params) => (await runner.select('holder', statement, params)).row,
    });
  }

  #prepare(run: RunSql, table: string, column: string, ddl: string): Promise<void> {
    const wanted = this.settings.createTable ? ddl : undefined;
    return prepareTable(run, { table, column, ddl: wanted, createErrors: REFUSALS });
  }

  /**
   * Finds a wrong configuration at the start, before a lock depends on it.
   *
   * @returns the version of the server
   */
  async #check(pool: MysqlPool): Promise<string> {
    const run = (sql: string) => pool.execute(sql, []);
    await this.#prepare(run, this.#table, 'owner', lockTableDdl(this.#table));
    const { result: answer } = await run('SELECT VERSION(), @@autocommit, @@innodb_flush_log_at_trx_commit');
    const [[version, autocommit, flush]] = answer as [[string, number | string, number | string]];
    const refuse = (message: string) => new LockBackendError(message, { outcome: 'not-applied', backend: this.name });
    const oldest = /mariadb/i.test(version) ? OLDEST_MARIADB : OLDEST_MYSQL;
    if (isOlder(version, oldest)) throw refuse(`The server is too old: ${String(oldest)} or newer is needed.`);
    if (Number(autocommit) !== 1) {
      throw refuse('autocommit is off for this user: nothing would ever be committed. Turn it on for the connection.');
    }
    if (Number(flush) !== 1) {
      this.settings.onWarning(
        'innodb_flush_log_at_trx_commit is not 1: if the server crashes, it forgets its last grants, and a key may be granted again.',
      );
    }
    return version;
  }
}

async function allowsBatches(pool: MysqlPool, version: string): Promise<boolean> {
  if (!/mariadb/i.test(version) || isOlder(version, OLDEST_WITH_BATCHES)) return false;
  const { result: answer } = await pool.execute('SELECT @@binlog_format', []);
  // MariaDB warns of each INSERT … SELECT … ON DUPLICATE KEY that it has to replicate as a statement.
  return (answer as [[string]])[0][0] !== 'STATEMENT';
}

/** "10.11.16-MariaDB" is older than 11, and not older than 10.6. */
function isOlder(version: string, oldest: number): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number.parseFloat);
  const [oldestMajor = 0, oldestMinor = 0] = String(oldest).split('.').map(Number);
  return major < oldestMajor || (major === oldestMajor && minor < oldestMinor);
}
