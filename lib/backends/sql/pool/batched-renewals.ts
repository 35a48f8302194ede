import { isLockError, LockBackendError } from '../../../core/contract/errors.js';
import { sleep } from '../../../core/time/retry.js';
import { ServerStalledError, unwrapDriverError } from '../../../sql-common/diagnosis.js';
import type { SentAt } from '../table/lock-table.js';
import { Batcher, type BatchStatement } from './batcher.js';
import type { ConnectionScheduler } from './connection-scheduler.js';
import { getKnownOutcome } from './known-outcomes.js';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';

/** The pauses between attempts to renew a locked row. After the last attempt, the holder's own retries take over. */
const RETRY_DELAYS_MS = [5, 10, 20, 40, 80, 160, 160, 160, 160];

/**
 * The engine's SQL for renewals. `name` is the owner as the row stores it. The batch statements take the same three
 * values for each key as `renew`.
 */
export interface RenewalStatements {
  /** Waits for a locked row. Resolves to `undefined` if the lease is lost. */
  renew(key: string, name: string, leaseMs: number): Promise<SentAt | undefined>;
  /** Skips locked rows, and returns the keys that it has renewed. */
  readonly renewMany: BatchStatement<{ readonly sent: SentAt }>;
  /** Locks no row, and returns the keys whose leases are lost. */
  readonly findLost: BatchStatement<unknown>;
  /** Whether the server refused a batch for a reason that a retry does not remove. */
  isRefusal(error: unknown): boolean;
}

/**
 * Renews exclusive leases on PostgreSQL, MySQL and MariaDB. An ordinary UPDATE waits while another transaction has
 * locked its row, so a few locked rows could occupy all connections, and cost other keys their leases.
 *
 * Only one renewal at a time uses the statement that waits for its row. Meanwhile, the others use batches, which skip
 * locked rows. A skipped key pauses without a connection, and then tries again in the same way.
 *
 * If a batch skips a key, a read shows whether the key's lease is lost. The keys of a failed batch get their own
 * statements.
 *
 * An open transaction that locks rows of the lock table costs those keys their leases. Other exclusive locks are still
 * renewed. But acquisitions, releases and the renewals of shared locks wait for a locked row, and can occupy every
 * connection. Other calls can then fail, and a renewal can wait for about `operationTimeout`. That endangers shared
 * locks, and leases shorter than about twice that timeout.
 */
export class BatchedRenewals {
  readonly #renewBatcher: Batcher<{ readonly sent: SentAt }>;
  readonly #lostBatcher: Batcher<unknown>;
  #isSingleInFlight = false;
  #hasWarned = false;

  constructor(
    private readonly scheduler: ConnectionScheduler,
    private readonly statements: RenewalStatements,
    private readonly onWarning: OnWarning,
  ) {
    this.#renewBatcher = new Batcher(scheduler, 'renewal', { ...statements.renewMany, throwsAllErrors: true });
    this.#lostBatcher = new Batcher(scheduler, 'renewal', { ...statements.findLost, throwsAllErrors: true });
  }

  /** Resolves to `undefined` if the lease is lost. */
  async renew(key: string, name: string, leaseMs: number): Promise<SentAt | undefined> {
    const sendSingle = () => this.statements.renew(key, name, leaseMs);

    for (let attempt = 0; ; attempt++) {
      try {
        if (!this.#isSingleInFlight) return await this.#runAlone(sendSingle);
      } catch (error) {
        // The pool may still admit a batch, which does not wait for locked rows.
        if (!(error instanceof ServerStalledError)) throw error;
      }

      try {
        const renewed = await this.#renewBatcher.add(key, name, leaseMs);
        if (renewed) return renewed.sent;
        if (attempt === 0 && (await this.#lostBatcher.add(key, name, leaseMs))) return undefined;
      } catch (error) {
        if (isLockError(error) || getKnownOutcome(error) === 'not-applied') throw error;
        // A renewal can be repeated, and one key may be the cause, so each key gets its own result or error.
        const sent = await this.scheduler.run('holder', sendSingle, true);
        if (sent !== undefined && this.statements.isRefusal(error)) this.#warnOnce(error);
        return sent;
      }

      const delayMs = RETRY_DELAYS_MS[attempt];
      if (delayMs === undefined) throw createLockedRowError(key);
      await sleep(delayMs, { keepAlive: true });
    }
  }

  async #runAlone(sendSingle: () => Promise<SentAt | undefined>): Promise<SentAt | undefined> {
    this.#isSingleInFlight = true;

    try {
      return await this.scheduler.run('renewal', sendSingle);
    } finally {
      this.#isSingleInFlight = false;
    }
  }

  #warnOnce(error: unknown): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.onWarning(
      'sql-renewal-batch-refused',
      `The database refused a batch of lease renewals, so they were sent one by one. If this continues, a process that holds many keys can lose leases. The error was: ${String(unwrapDriverError(error).message)}`,
    );
  }
}

function createLockedRowError(key: string): LockBackendError {
  const message =
    'The lease could not be renewed, because its row stayed locked. Look for an open transaction on the lock table.';
  return new LockBackendError(message, { outcome: 'not-applied', transient: true, key });
}
