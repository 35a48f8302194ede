import { getPauseMs, markAsPause } from '../../../core/backend/grant-pause.js';
import { isLockError, LockBackendError } from '../../../core/contract/errors.js';

/** How soon a server that has failed, and is not just pausing after a restart, may be back to complete a majority. */
const RECOVERY_MS = 400;

/** The failure of one server of a quorum. The message identifies the server. */
export class NodeFailure extends Error {
  override readonly name = 'NodeFailure';
  readonly isTransient: boolean;

  constructor(
    readonly node: string,
    cause: unknown,
  ) {
    const { message = String(cause), cause: innerCause } = Error.isError(cause) ? cause : {};
    super(`${node}: ${message}${Error.isError(innerCause) ? ` (${innerCause.message})` : ''}`, { cause });
    this.isTransient = cause instanceof LockBackendError ? cause.transient : !isLockError(cause);
  }
}

/**
 * Creates the error for an operation that did not reach a majority. The error is transient if the servers without a
 * permanent failure can still form a majority.
 *
 * A restarted server gets no vote during a pause (see `restart-recovery.ts`). If a majority can form once those pauses
 * have ended, the error is marked as a pause too, so that the caller waits instead of failing.
 *
 * @param operation a verb phrase for the message, such as "renew the lock"
 */
export function createNoQuorumError(
  operation: string,
  key: string | undefined,
  failures: readonly unknown[],
  { total, needed }: { total: number; needed: number },
): LockBackendError {
  const message =
    `${String(failures.length)} of ${String(total)} Redis servers failed to ${operation}, ` +
    `but the quorum needs ${String(needed)} to succeed. Check the servers listed in the cause of this error.`;
  const permanentFailures = failures.filter((failure) => !(failure instanceof NodeFailure && failure.isTransient));
  const error = new LockBackendError(message, {
    ...{ key, backend: 'redis-quorum', outcome: 'unknown', transient: permanentFailures.length <= total - needed },
    cause: new AggregateError(failures, failures.map(String).join('\n')),
  });

  const pauses = failures.flatMap((failure) =>
    failure instanceof NodeFailure ? (getPauseMs(failure.cause) ?? []) : [],
  );
  const isPause = pauses.length > 0 && failures.length - pauses.length <= total - needed;
  if (!isPause) return error;

  return markAsPause(error, Math.min(...pauses, failures.length > pauses.length ? RECOVERY_MS : Infinity));
}
