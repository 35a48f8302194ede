import { systemClock } from '../../../core/time/clock.js';
import { exponentialDelay } from '../../../core/time/retry.js';
import { diagnoseMysql } from '../../../sql-common/mysql.diagnosis.js';
import type { BatchValues } from '../pool/batcher.js';
import { getKnownOutcome } from '../pool/known-outcomes.js';
import type { SentAt } from '../table/lock-table.js';
import type { Statement } from '../table/statement.js';
import { createFindLost, encodeBatch, isRolledBack } from './mysql.batch.js';
import type { MysqlPool } from './mysql.pool.js';
import type { RenewalBatches } from './mysql.renewals.js';
import { mysqlBatchStatements } from './mysql.statements.js';

/** The first suspension is short, because one broken connection also causes it. Each further one is twice as long. */
const SUSPENSION = { firstMs: 3_000, maxMs: 30_000 };

type RenewedKeys = ReadonlyMap<string, { readonly sent: SentAt }>;

interface WriteResult {
  /** mysql2 reads it as a signed number, so it is negative if its highest bit is set. */
  readonly insertId: number | string;
  readonly affectedRows: number | string;
}

/**
 * Renews many keys with one statement on MySQL. The result is a bit mask in the insert ID, which a proxy can drop or
 * replace. It therefore counts only if it agrees with the row count. Otherwise the batch fails, and each of its keys
 * gets its own statement.
 *
 * A proxy or a compatible server can also refuse the statement, or close the connection on it. So until a batch has
 * renewed a key, a failure suspends batches for a while. A later failure does not, because the process may by then hold
 * more keys than it can renew one by one.
 */
export class MysqlRenewalBatches implements RenewalBatches {
  readonly renewalStatements: RenewalBatches['renewalStatements'];
  #hasRenewed = false;
  #suspensions = 0;
  #suspendedUntil = -Infinity;

  /** @param table the quoted name of the lock table */
  constructor(
    private readonly pool: MysqlPool,
    table: string,
  ) {
    const { renewMany, findLost } = mysqlBatchStatements(table);
    this.renewalStatements = {
      renewMany: { run: (batch) => this.#renew(renewMany, batch), isRolledBack },
      findLost: createFindLost(pool, findLost),
      isRefusal,
    };
  }

  /**
   * Whether renewals must be sent one by one for now. A suspension continues while single renewals are queued for a
   * connection, because the keys of another failed batch would overtake them.
   */
  isSuspended(hasQueuedRenewals: boolean): boolean {
    if (this.#hasRenewed) return false;
    return hasQueuedRenewals || systemClock.mono() < this.#suspendedUntil;
  }

  async #renew(statement: Statement<'rows'>, batch: readonly BatchValues[]): Promise<RenewedKeys> {
    const values = statement.bind({ rows: encodeBatch(batch) });

    try {
      const { result, sent } = await this.pool.execute({ text: statement.text, values, isVital: statement.isVital });
      const keys = parseRenewedKeys(batch, result as WriteResult);
      this.#hasRenewed ||= keys.length > 0;
      return new Map(keys.map((key) => [key, { sent }]));
    } catch (error) {
      const wasSent = getKnownOutcome(error) !== 'not-applied';
      if (wasSent && systemClock.mono() >= this.#suspendedUntil) this.#suspend();
      throw error;
    }
  }

  #suspend(): void {
    const lengthMs = exponentialDelay(this.#suspensions++, SUSPENSION.firstMs, SUSPENSION.maxMs);
    this.#suspendedUntil = systemClock.mono() + lengthMs;
  }
}

/** The insert ID names more keys than the row count confirms. */
class UnconfirmedKeysError extends Error {}

function parseRenewedKeys(batch: readonly BatchValues[], { insertId, affectedRows }: WriteResult): string[] {
  const mask = BigInt.asUintN(64, BigInt(insertId));
  const keys = batch.filter((_, index) => ((mask >> BigInt(index)) & 1n) === 1n).map(([key]) => key);
  const hasExtraBits = mask >> BigInt(batch.length) !== 0n;
  if (!hasExtraBits && keys.length === Number(affectedRows)) return keys;

  const message = 'The insert ID of the reply does not match its row count. A proxy may have changed it.';
  throw !hasExtraBits && keys.length > Number(affectedRows) ? new UnconfirmedKeysError(message) : new Error(message);
}

/** Whether the server or a proxy does not support the batch, which deserves a warning. */
function isRefusal(error: unknown): boolean {
  // Without the connection flag FOUND_ROWS, a correct row count omits a row whose expiry was already late enough.
  if (error instanceof UnconfirmedKeysError) return false;
  return diagnoseMysql(error).kind === 'permanent';
}
