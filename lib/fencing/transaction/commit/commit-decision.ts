/*
 * Decides whether a fenced transaction needs the open check, and whether it has committed. The "open check" is a
 * statement after the callback that shows whether the transaction is still open. The "monitor" watches the statements
 * on the transaction's connection (statement.monitor.ts).
 *
 * COMMIT also succeeds in a transaction that the server has already rolled back, and most clients do not report that. The
 * open check runs before it, but a query that the callback did not await can still fail between the two.
 *
 * The open check is left out if the callback's last statement has just shown that the transaction is open. If another
 * statement follows the check, or the monitor cannot see the client's statements, the server must confirm the commit.
 *
 * One more query therefore confirms each commit of Prisma, and of a custom client on PostgreSQL. On PostgreSQL, that
 * query waits for a connection while the lock is still held.
 */

import type { SqlEngine } from '../../../sql-common/engine.js';

/** What is known once COMMIT has returned without an error. */
export interface CommitEvidence {
  /** Whether the transaction has committed, if that is already settled, as by PostgreSQL's reply to COMMIT. */
  readonly hasCommitted: boolean | undefined;
  /** Whether the monitor sees every statement on the connection. */
  readonly seesStatements: boolean;
  /** Whether the last statement that it saw was the open check, or has replaced it. */
  readonly endsWithCheck: boolean;
}

export function decideCommit({
  hasCommitted,
  seesStatements,
  endsWithCheck,
}: CommitEvidence): 'committed' | 'rolled back' | 'ask the server' {
  if (hasCommitted !== undefined) return hasCommitted ? 'committed' : 'rolled back';
  return seesStatements && endsWithCheck ? 'committed' : 'ask the server';
}

/** What is known about the callback's statements, one iteration of the event loop after it has returned. */
export interface StatementEvidence {
  /** Whether the client shows each statement and its reply to the monitor. */
  readonly seesReplies: boolean;
  /** Whether each one was a single SELECT, INSERT, UPDATE, DELETE or WITH. CALL, for example, can roll back and succeed. */
  readonly hasOnlyLoneQueries: boolean;
  /** The number of statements that have failed, or are still running. */
  readonly unconfirmedCount: number;
  /** Whether the callback returned in the iteration of the last reply. While it waits for something else, the connection can close. */
  readonly returnedWithReply: boolean;
  readonly replyAgeMs: number;
  readonly endsWithWrite: boolean;
}

/** Whether the callback's last statement has just shown what the open check would show. */
export function replacesOpenCheck(evidence: StatementEvidence, engine: SqlEngine, idleTimeoutMs: number): boolean {
  const hasSucceeded = evidence.seesReplies && evidence.hasOnlyLoneQueries && evidence.unconfirmedCount === 0;
  const isRecent = evidence.returnedWithReply && evidence.replyAgeMs < idleTimeoutMs / 2;
  // After a rollback, PostgreSQL refuses every statement, but a session of MySQL or MariaDB refuses only writes.
  return hasSucceeded && isRecent && (engine === 'postgres' || evidence.endsWithWrite);
}
