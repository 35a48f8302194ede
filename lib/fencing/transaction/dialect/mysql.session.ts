/*
 * The session settings of a fenced transaction on MySQL or MariaDB. They set the timeouts, and keep writes from
 * escaping after a deadlock: the server rolls the transaction back, and would then commit each further statement by
 * itself, without a fencing check.
 *
 *   START TRANSACTION
 *   SET <timeouts>, autocommit = 0, transaction_read_only = 1    `apply`. Only later transactions are read-only.
 *   <fencing check>, <the callback's queries>
 *       After a deadlock, the next statement begins a read-only transaction. Writes and the open check fail in it.
 *   COMMIT, or ROLLBACK after any failure                        The library sends this itself. It decides the outcome.
 *
 * The settings outlive the transaction. On a plain pool, the library releases the connection, and sends `reset` before
 * that. Any other client releases it right after its own COMMIT or ROLLBACK, and accepts queries until then. `restore`
 * therefore comes before that statement, in three steps that never let a late query write:
 *
 *   SET <old timeouts>, autocommit = <old>    First, because it would end the transaction of the next step.
 *   ROLLBACK AND CHAIN                        Undoes nothing. It begins an empty transaction, which is read-only.
 *   SET transaction_read_only = <old>         The empty transaction stays read-only.
 *   COMMIT or ROLLBACK                        The client's own. It ends the empty transaction.
 *
 * If the settings cannot be restored, the connection is closed, except with Prisma or a custom client
 * (discard-session.ts). TiDB and RDS Proxy are not tested. According to their documentation, TiDB refuses these
 * settings, and RDS Proxy pins the session.
 */

export interface SessionSettings {
  readonly apply: string;
  /** Restores the settings while the application can still send queries. */
  readonly restore: readonly string[];
  /** Restores the settings on a connection that nothing else uses. */
  readonly reset: string;
}

/** A session variable of MySQL, and its value during a fenced transaction. */
interface Setting {
  readonly name: string;
  readonly value: number;
}

/** @param version The result of `SELECT version()`. */
export function createMysqlSession(version: string, timeoutMs: number): SessionSettings {
  const isMariadb = /mariadb/i.test(version);
  const hasOldVariableName = isMariadb && /^(10|11\.0)\./.test(version);
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000));
  // The fencing check writes, so MariaDB's timeout for write transactions would take precedence.
  const idleTimeouts = isMariadb ? ['idle_transaction_timeout', 'idle_write_transaction_timeout'] : ['wait_timeout'];
  const timeouts = [...idleTimeouts, 'innodb_lock_wait_timeout'].map((name) => ({ name, value: seconds }));
  const autocommit: Setting = { name: 'autocommit', value: 0 };
  // Affects only later transactions. Should the session be used without being restored, writes fail instead of being lost.
  const readOnly: Setting = { name: hasOldVariableName ? 'tx_read_only' : 'transaction_read_only', value: 1 };
  const all = [...timeouts, autocommit, readOnly];
  return {
    apply: buildApply(all),
    reset: buildRestore(all),
    // START TRANSACTION would do as the second step, but MySQL cannot prepare it, so Prisma cannot send it.
    restore: [buildRestore([...timeouts, autocommit]), 'ROLLBACK AND CHAIN', buildRestore([readOnly])],
  };
}

/** Saves the session's value of each setting in a user variable, and then changes it. */
function buildApply(settings: readonly Setting[]): string {
  const assignments = settings.map(
    ({ name, value }) => `@nestjs_locked_${name} = @@SESSION.${name}, SESSION ${name} = ${value}`,
  );
  return `SET ${assignments.join(', ')}`;
}

/** Puts back the values that the statement of {@link buildApply} has saved. */
function buildRestore(settings: readonly Setting[]): string {
  const assignments = settings.map(({ name }) => `SESSION ${name} = @nestjs_locked_${name}`);
  return `SET ${assignments.join(', ')}`;
}
