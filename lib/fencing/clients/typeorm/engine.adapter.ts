import type { DataSource, QueryRunner } from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import type { SqlEngine } from '../../../sql-common/engine.js';
import { isBehindMysqlProxy, isBehindPgpool } from '../../transaction/dialect/proxy.detector.js';
import { getSqliteTransactionQueue } from './sqlite.transaction-queue.js';

type Send = (sql: string) => Promise<unknown>;

/** The engine-specific steps of running a transaction on a DataSource. */
export interface EngineAdapter {
  readonly engine: SqlEngine;
  /** Whether a proxy must see BEGIN as a statement of its own. */
  readonly needsSeparateBegin?: boolean;
  /** Finds that out for later transactions, if it is still unknown. Call it in an open transaction. */
  detectProxy?(runner: QueryRunner): Promise<void>;
  /** The schema that qualifies the name of the fence table. */
  readonly schema: string | undefined;
  /**
   * Calls `work` with a DataSource on which a transaction does not interfere with other transactions of this process.
   *
   * @param mayWait Returns whether to keep waiting for the database. It may also throw to abort the wait.
   */
  run<T>(mayWait: () => boolean, work: (source: DataSource) => Promise<T>): Promise<T>;
  /**
   * Acquires the database-wide write lock on SQLite. Must be the first step of a transaction. No-op on other engines.
   */
  acquireWriteLock(mayWait: () => boolean): Promise<void>;
  /** Sends COMMIT with `send`. */
  commit(send: Send, mayWait: () => boolean): Promise<unknown>;
}

const behindPgpool = new WeakMap<DataSource, boolean>();

type Connect = (runner: QueryRunner) => Promise<unknown>;

/**
 * @param connect Obtains a connection for the query that distinguishes MySQL from MariaDB.
 * @throws LockUsageError if the DataSource type is not supported
 */
export async function createEngineAdapter(
  dataSource: DataSource,
  connect: Connect = (runner) => runner.connect(),
): Promise<EngineAdapter> {
  const { type } = dataSource.options;
  if (type === 'better-sqlite3') {
    const queue = getSqliteTransactionQueue(dataSource);
    return {
      engine: 'sqlite',
      schema: undefined,
      run: (mayWait, work) => queue.run(mayWait, work),
      acquireWriteLock: (mayWait) => queue.acquireWriteLock(mayWait),
      commit: (send, mayWait) => queue.commit(() => send('COMMIT'), mayWait),
    };
  }
  const pooled = {
    run: <T>(_mayWait: () => boolean, work: (source: DataSource) => Promise<T>) => work(dataSource),
    acquireWriteLock: () => Promise.resolve(),
    commit: (send: Send) => send('COMMIT'),
  };
  if (type === 'postgres') {
    // In an aborted transaction, PostgreSQL silently turns COMMIT into ROLLBACK. The SELECT fails instead, so the
    // caller gets an error.
    const commit = (send: Send) => send('SELECT 1; COMMIT');
    const detectProxy = async (runner: QueryRunner): Promise<void> => {
      if (!behindPgpool.has(dataSource)) behindPgpool.set(dataSource, await isBehindPgpool(await runner.connect()));
    };
    const needsSeparateBegin = behindPgpool.get(dataSource) ?? true;
    return {
      engine: 'postgres',
      schema: dataSource.options.schema,
      ...pooled,
      commit,
      needsSeparateBegin,
      detectProxy,
    };
  }
  if (type === 'mysql' || type === 'mariadb') {
    return { ...(await detectMysqlVariant(dataSource, connect)), schema: undefined, ...pooled };
  }
  const supported = 'postgres, mysql, mariadb and better-sqlite3';
  throw new LockUsageError(
    `fencedTransaction() and plainTransaction() do not support the DataSource type '${type}'. The supported types are ${supported}.`,
  );
}

type MysqlVariant = Pick<EngineAdapter, 'engine' | 'needsSeparateBegin'>;

const detectedEngines = new WeakMap<DataSource, MysqlVariant>();

/**
 * Queries the server version once per DataSource. MariaDB can be configured as either `mysql` or `mariadb`, and TypeORM
 * keeps only the digits of the version.
 */
async function detectMysqlVariant(dataSource: DataSource, connect: Connect): Promise<MysqlVariant> {
  const cached = detectedEngines.get(dataSource);
  if (cached !== undefined) return cached;
  const runner = dataSource.createQueryRunner();
  await connect(runner);
  try {
    const [row] = (await runner.query('SELECT VERSION() AS version, CONNECTION_ID() AS id')) as {
      version: string;
      id: unknown;
    }[];
    const engine = /mariadb/i.test(row?.version ?? '') ? 'mariadb' : 'mysql';
    const variant: MysqlVariant = { engine, needsSeparateBegin: isBehindMysqlProxy(await runner.connect(), row?.id) };
    detectedEngines.set(dataSource, variant);
    return variant;
  } finally {
    await runner.release();
  }
}
