import type { DataSource, DataSourceOptions } from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import { intercept } from '../../../core/util/intercept.js';
import { saveActiveRecord } from './sqlite.active-record.js';

/** The subset of the better-sqlite3 `Database` API that this module uses. */
interface SqliteHandle {
  readonly inTransaction: boolean;
  exec(sql: string): unknown;
  pragma(text: string): unknown;
}

/** The subset of a prepared statement that TypeORM uses when the statement returns rows. */
interface SqliteStatement {
  readonly reader: boolean;
  all(): unknown[];
}

export interface SqliteConnection {
  readonly source: DataSource;
  readonly handle: SqliteHandle;
  /** True only while the transaction queue runs a transaction. A BEGIN at any other time is rejected. */
  canBegin: boolean;
  /** The error with which SQLite has rolled the transaction back by itself, until TypeORM's own ROLLBACK. */
  abortedBy?: Error | undefined;
}

type SqliteDataSourceOptions = Extract<DataSourceOptions, { type: 'better-sqlite3' }>;

/**
 * Opens a second connection to the DataSource's file, with the same entities, subscribers and logger. TypeORM shares
 * one connection among all users of a SQLite DataSource. Concurrent transactions would nest on it, and rolling back one
 * would also undo the other's writes.
 *
 * @throws LockUsageError if the database is in memory
 */
export async function openDedicatedConnection(appDataSource: DataSource): Promise<SqliteConnection> {
  const options = appDataSource.options as SqliteDataSourceOptions;
  const connection = { canBegin: false } as { -readonly [K in keyof SqliteConnection]: SqliteConnection[K] };
  const source = new (getBaseDataSourceClass(appDataSource))({
    ...options,
    database: await getDatabaseFile(appDataSource),
    synchronize: false,
    dropSchema: false,
    migrationsRun: false,
    migrations: [],
    subscribers: [],
    // The application's connection has already created the file and chosen its journal mode.
    fileMustExist: true,
    enableWAL: false,
    timeout: 0,
    prepareDatabase: async (handle: SqliteHandle) => {
      await options.prepareDatabase?.(handle);
      // SQLite's busy wait blocks the event loop, which would also block the transaction that it is waiting for.
      handle.pragma('busy_timeout = 0');
      connection.handle = handle;
      interceptStatements(connection);
    },
  });
  const restoreActiveRecord = saveActiveRecord(appDataSource);
  await source.initialize().finally(restoreActiveRecord);
  connection.source = source;
  // Share the array instead of copying it, because NestJS providers add themselves to it later.
  Object.assign(source, { subscribers: appDataSource.subscribers });
  return connection;
}

/**
 * Closes the connection. Rolls back an open transaction first, because libsql would keep it until garbage collection.
 */
export async function closeConnection({ source, handle }: SqliteConnection): Promise<void> {
  try {
    if (handle.inTransaction) handle.exec('ROLLBACK');
  } finally {
    await source.destroy();
  }
}

/**
 * Returns TypeORM's own DataSource class. The application may use a subclass whose constructor takes other arguments.
 */
function getBaseDataSourceClass(appDataSource: DataSource): typeof DataSource {
  let type = appDataSource.constructor;
  for (let base = type; base !== Function.prototype; base = Object.getPrototypeOf(base) as typeof base) type = base;
  return type as typeof DataSource;
}

/**
 * Returns the path of the file that is actually open. A relative path in the options may resolve differently by now.
 */
async function getDatabaseFile(appDataSource: DataSource): Promise<string> {
  const rows: { name: string; file: string }[] = await appDataSource.query('PRAGMA database_list');
  const file = rows.find(({ name }) => name === 'main')?.file ?? '';
  if (file !== '') return file;
  throw new LockUsageError(
    'fencedTransaction() and plainTransaction() do not support a SQLite database in memory, because all transactions would share its only connection. Set `database` to a file path.',
  );
}

/**
 * Turns TypeORM's BEGIN into a no-op. The transaction queue sends BEGIN IMMEDIATE itself, so that it can retry without
 * notifying loggers and subscribers. ROLLBACK is also a no-op if no transaction is open, as when the write lock was never
 * acquired.
 */
function interceptStatements(connection: SqliteConnection): void {
  const { handle } = connection;
  intercept(handle, 'prepare', (args, prepare) => {
    const [sql] = args;
    if (/^BEGIN\b/i.test(String(sql))) return createFakeStatement(() => assertCanBegin(connection));
    if (!/^ROLLBACK$/i.test(String(sql))) return refuseAfterAbort(connection, prepare(...args) as object);
    return createFakeStatement(() => {
      connection.abortedBy = undefined;
      if (handle.inTransaction) handle.exec('ROLLBACK');
    });
  });
}

/** After `RAISE(ROLLBACK)`, `ON CONFLICT ROLLBACK` or a full disk, each further statement would commit on its own. */
function refuseAfterAbort(connection: SqliteConnection, statement: object): object {
  const isOpen = (): boolean => connection.handle.inTransaction;

  for (const name of ['run', 'all']) {
    intercept(statement, name, (args, execute) => {
      if (connection.abortedBy) throw connection.abortedBy;
      const wasOpen = isOpen();

      try {
        return execute(...args);
      } catch (error) {
        if (wasOpen && !isOpen()) connection.abortedBy = error as Error;
        throw error;
      }
    });
  }

  return statement;
}

function assertCanBegin({ canBegin }: SqliteConnection): void {
  if (canBegin) return;
  throw new LockUsageError(
    'This EntityManager belongs to a transaction that has ended. Start a new one with fencedTransaction() or plainTransaction().',
  );
}

/** Creates a fake prepared statement that calls `action` instead of running SQL. */
function createFakeStatement(action: () => void): SqliteStatement {
  return {
    reader: true,
    all: () => {
      action();
      return [];
    },
  };
}
