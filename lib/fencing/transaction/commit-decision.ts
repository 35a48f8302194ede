/*
 * Decides whether a fenced transaction has committed.
 *
 * COMMIT also succeeds in a transaction that the server has already rolled back, and most clients do not report that. The
 * open check runs before it, but a query that the callback did not await can still fail between the two.
 */

/** What is known once COMMIT has returned without an error. */
export interface CommitEvidence {
  /** Whether the transaction has committed, if that is already settled, as by PostgreSQL's reply to COMMIT. */
  readonly hasCommitted: boolean | undefined;
  /** Whether the monitor sees every statement on the connection. */
  readonly seesStatements: boolean;
  /** Whether the last statement that it saw was the open check. */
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
