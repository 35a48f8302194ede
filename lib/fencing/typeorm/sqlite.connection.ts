import type { DataSource, DataSourceOptions } from 'typeorm';
import { LockUsageError } from '../../core/contract/errors.js';

/** The part of the driver beneath TypeORM's that is used here. */
interface TransactionHandle {
  readonly inTransaction: boolean;
  exec(sql: string): unknown;
  prepare(sql: string): TransactionStatement;
  pragma(text: string): unknown;
}

/** As TypeORM runs one that answers rows. */
interface TransactionStatement {
  readonly reader: boolean;
  all(): unknown[];
}

export interface SqliteConnection {
  readonly source: DataSource;
  readonly handle: TransactionHandle;
  /** Whether a transaction may begin: one that does not come through the gate must not. */
  canBegin: boolean;
}

type SqliteDataSourceOptions = Extract<DataSourceOptions, { type: 'better-sqlite3' }>;

/**
 * Opens a second connection to the file of a DataSource, with the same entities, subscribers and logger. TypeORM has one
 * connection per SQLite DataSource, for everybody: two transactions at a time nest on it, and the roll-back of one takes
 * the other's work with it.
 *
 * @throws LockUsageError when the database is no file
 */
export async function openDedicatedConnection(user: DataSource): Promise<SqliteConnection> {
  const options = user.options as SqliteDataSourceOptions;
  const connection = { canBegin: false } as { -readonly [K in keyof SqliteConnection]: SqliteConnection[K] };
  const source = new (classOf(user))({
    ...options,
    database: await fileOf(user),
    synchronize: false,
    dropSchema: false,
    migrationsRun: false,
    migrations: [],
    subscribers: [],
    // The file has been made by the user's connection, and is in the journal mode that it wants.
    fileMustExist: true,
    enableWAL: false,
    timeout: 0,
    prepareDatabase: async (opened: TransactionHandle) => {
      await options.prepareDatabase?.(opened);
      // SQLite would wait by stopping the event loop, and with it the transaction that it waits for.
      opened.pragma('busy_timeout = 0');
      connection.handle = opened;
      leaveBeginOut(connection);
    },
  });
  await source.initialize();
  connection.source = source;
  // The same list, not a copy: Nest's providers add themselves to it.
  Object.assign(source, { subscribers: user.subscribers });
  return connection;
}

/** Closes it, and ends a transaction that was left open: libsql lets go of it only when the garbage is collected. */
export async function closeConnection({ source, handle }: SqliteConnection): Promise<void> {
  try {
    if (handle.inTransaction) handle.exec('ROLLBACK');
  } finally {
    await source.destroy();
  }
}

/** TypeORM's class, also where the user's DataSource is of one that extends it: its constructor may want something else. */
function classOf(user: DataSource): typeof DataSource {
  let type = user.constructor;
  for (let base = type; base !== Function.prototype; base = Object.getPrototypeOf(base) as typeof base) type = base;
  return type as typeof DataSource;
}

/** What the connection has open: a relative path may mean another file by now. */
async function fileOf(user: DataSource): Promise<string> {
  const rows: { name: string; file: string }[] = await user.query('PRAGMA database_list');
  const file = rows.find(({ name }) => name === 'main')?.file ?? '';
  if (file !== '') return file;
  throw new LockUsageError(
    'A SQLite database in memory cannot be guarded: its only connection is shared by all transactions. Use a file.',
  );
}

/**
 * Has TypeORM begin nothing: the gate takes the write lock itself, as often as it takes to get it, without a word to loggers
 * and subscribers. What was not begun, because the lock was not to be had, need not be rolled back.
 */
function leaveBeginOut(connection: SqliteConnection): void {
  const { handle } = connection;
  const prepare = handle.prepare.bind(handle);
  handle.prepare = (sql) => {
    if (/^BEGIN\b/i.test(sql)) return instead(() => refuseUnlessOpen(connection));
    return /^ROLLBACK$/i.test(sql) && !handle.inTransaction ? instead(() => undefined) : prepare(sql);
  };
}

function refuseUnlessOpen({ canBegin: isOpen }: SqliteConnection): void {
  if (isOpen) return;
  throw new LockUsageError('This transaction is over. Begin another by fencedTransaction() or plainTransaction().');
}

/** A statement that does something else than SQL. */
function instead(act: () => void): TransactionStatement {
  return {
    reader: true,
    all: () => {
      act();
      return [];
    },
  };
}
