import type { DataSource, QueryRunner } from 'typeorm';
import { type ClockTimer, systemClock } from '../../core/util/clock.js';
import { backOff } from '../../sql-common/back-off.js';
import { diagnoseSqlite } from '../../sql-common/sqlite.diagnosis.js';
import { commitWith } from './transaction.js';
import { closeConnection, openDedicatedConnection, type SqliteConnection } from './sqlite.connection.js';

/** Longer than anybody should hold the write lock. The transaction around this one would hold it for ever. */
const PATIENCE_MS = 30_000;
/** How long the connection stays open when nobody uses it. */
const LINGER_MS = 1_000;

const gates = new WeakMap<DataSource, SqliteTransactionQueue>();

/** The gate of a SQLite DataSource: one per process, or two would keep each other waiting. */
export function getSqliteTransactionQueue(dataSource: DataSource): SqliteTransactionQueue {
  let gate = gates.get(dataSource);
  if (!gate) gates.set(dataSource, (gate = new SqliteTransactionQueue(dataSource)));
  return gate;
}

/** Lets the transactions of a process through one after another, on a connection of their own. */
class SqliteTransactionQueue {
  #last: Promise<unknown> = Promise.resolve();
  #users = 0;
  #connection: SqliteConnection | undefined;
  #linger: ClockTimer | undefined;

  constructor(private readonly dataSource: DataSource) {}

  /** Runs `work` when its turn has come: it may begin a transaction, which has to {@link acquireWriteLock}. */
  async run<T>(mayWait: () => boolean, work: (source: DataSource) => Promise<T>): Promise<T> {
    this.#users++;
    this.#linger?.cancel();
    const turn = this.#last.then(() => this.#turn(mayWait, work));
    this.#last = turn.catch(() => undefined);
    try {
      return await turn;
    } finally {
      if (--this.#users === 0) this.#linger = systemClock.setTimer(() => void this.#close(), LINGER_MS);
    }
  }

  /** Takes the write lock for the transaction that TypeORM has begun in this turn. */
  async acquireWriteLock(mayWait: () => boolean): Promise<void> {
    const until = systemClock.mono() + PATIENCE_MS;
    const isOfUse = (): boolean => mayWait() && systemClock.mono() < until;
    await patiently(isOfUse, () => Promise.resolve(this.#connection?.handle.exec('BEGIN IMMEDIATE')));
  }

  /** Outside of WAL a commit waits for readers; the transaction stays open meanwhile, and new readers wait for it. */
  async commit(runner: QueryRunner, mayWait: () => boolean): Promise<void> {
    await commitWith(runner, (send) => patiently(mayWait, () => send('COMMIT')));
  }

  async #turn<T>(mayWait: () => boolean, work: (source: DataSource) => Promise<T>): Promise<T> {
    const connection = await patiently(
      mayWait,
      async () => (this.#connection ??= await openDedicatedConnection(this.dataSource)),
    );
    connection.canBegin = true;
    const runner = connection.source.createQueryRunner();
    try {
      return await work(connection.source);
    } finally {
      connection.canBegin = false;
      // A subscriber that throws can leave TypeORM in another mind about the transaction than SQLite.
      if (connection.handle.inTransaction || runner.isTransactionActive) await this.#close();
      retire(connection.source, runner);
    }
  }

  async #close(): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    if (connection) await closeConnection(connection).catch(() => undefined);
  }
}

/**
 * Has what is still at work with the manager of a turn that is over be refused, as on other engines: TypeORM keeps one runner
 * per SQLite DataSource, and the next holder's transaction would be on it.
 */
function retire(source: DataSource, runner: QueryRunner): void {
  Object.assign(runner, { isReleased: true });
  Object.assign(source.driver, { queryRunner: undefined });
}

/** Repeats what fails because of other processes while that is of any use. */
async function patiently<T>(mayWait: () => boolean, operation: () => Promise<T>): Promise<T> {
  for (let failed = 1; ; failed++) {
    try {
      return await operation();
    } catch (error) {
      if (diagnoseSqlite(error).kind !== 'rival' || !mayWait()) throw error;
    }
    await backOff(failed);
  }
}
