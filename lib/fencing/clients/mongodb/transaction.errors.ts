import { LockUsageError } from '../../../core/contract/errors.js';

const ILLEGAL_OPERATION = 20;

interface DriverError {
  readonly code?: unknown;
  readonly message?: unknown;
  readonly originalError?: unknown;
  hasErrorLabel?(label: string): boolean;
}

/** Whether the driver's `withTransaction()` starts the transaction again after this error, such as a write conflict. */
export function isTransientTransactionError(error: unknown): boolean {
  return (Object(error) as DriverError).hasErrorLabel?.('TransientTransactionError') === true;
}

/**
 * Returns a clear error if a standalone server has refused a transaction. The driver wraps that refusal in advice about
 * `retryWrites`, which does not help.
 */
export function explainMissingTransactions(error: unknown): LockUsageError | undefined {
  const { code, message } = Object((Object(error) as DriverError).originalError ?? error) as DriverError;
  if (Number(code) !== ILLEGAL_OPERATION || !String(message).startsWith('Transaction numbers')) return undefined;
  return new LockUsageError(
    'This MongoDB server is standalone, and transactions need a replica set. Run it as a replica set (one member is enough), or use fencedUpdate().',
    { cause: error },
  );
}
