import type { DataSource, QueryRunner } from 'typeorm';
import { LockUsageError } from '../../core/contract/errors.js';
import type { SqlEngine } from '../../sql-common/engine.js';
import { getSqliteTransactionQueue } from './sqlite.transaction-queue.js';
import { commitWith } from './transaction.js';

/** Where the transactions of a DataSource run. */
export interface EngineAdapter {
  readonly engine: SqlEngine;
  /** What the fence table's name is qualified with. */
  readonly schema: string | undefined;
  /**
   * Gives `work` a DataSource on which one transaction disturbs no neighbour.
   *
   * @param mayWait whether waiting for the database is still of any use; what it throws ends the wait too
   */
  run<T>(mayWait: () => boolean, work: (source: DataSource) => Promise<T>): Promise<T>;
  /** First of all in a transaction that has begun: has the database's write lock, where there is but one. */
  acquireWriteLock(mayWait: () => boolean): Promise<void>;
  commit(runner: QueryRunner, mayWait: () => boolean): Promise<void>;
}

type Connect = (runner: QueryRunner) => Promise<unknown>;

/**
 * @param connect waits for a connection, where the server has to be asked what it is
 * @throws LockUsageError for an engine that is not supported
 */
export async function createEngineAdapter(
  dataSource: DataSource,
  connect: Connect = (runner) => runner.connect(),
): Promise<EngineAdapter> {
  const { type } = dataSource.options;
  if (type === 'better-sqlite3') {
    const gate = getSqliteTransactionQueue(dataSource);
    return {
      engine: 'sqlite',
      schema: undefined,
      run: (mayWait, work) => gate.run(mayWait, work),
      acquireWriteLock: (mayWait) => gate.acquireWriteLock(mayWait),
      commit: (runner, mayWait) => gate.commit(runner, mayWait),
    };
  }
  const pooled = {
    run: <T>(_mayWait: () => boolean, work: (source: DataSource) => Promise<T>) => work(dataSource),
    acquireWriteLock: () => Promise.resolve(),
    commit: (runner: QueryRunner) => runner.commitTransaction(),
  };
  if (type === 'postgres') {
    // After an error it answers COMMIT with a roll-back, and does not call that an error. Here it does not get as far as that.
    const commit = (runner: QueryRunner) => commitWith(runner, (send) => send('SELECT 1; COMMIT'));
    return { engine: 'postgres', schema: dataSource.options.schema, ...pooled, commit };
  }
  if (type === 'mysql' || type === 'mariadb') {
    return { engine: await familyMember(dataSource, connect), schema: undefined, ...pooled };
  }
  const supported = 'postgres, mysql, mariadb and better-sqlite3';
  throw new LockUsageError(`Transactions of a DataSource for ${type} cannot be guarded: supported are ${supported}.`);
}

const members = new WeakMap<DataSource, SqlEngine>();

/** Asks the server once: MariaDB is used under both names, and TypeORM keeps no more of its version than the digits. */
async function familyMember(dataSource: DataSource, connect: Connect): Promise<SqlEngine> {
  const known = members.get(dataSource);
  if (known !== undefined) return known;
  const runner = dataSource.createQueryRunner();
  await connect(runner);
  try {
    const [row] = (await runner.query('SELECT VERSION() AS version')) as { version: string }[];
    const member = /mariadb/i.test(row?.version ?? '') ? 'mariadb' : 'mysql';
    members.set(dataSource, member);
    return member;
  } finally {
    await runner.release();
  }
}
