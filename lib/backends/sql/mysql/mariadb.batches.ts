import { Batcher, type BatchStatement } from '../pool/batcher.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';
import type { ConnectionScheduler } from '../pool/connection-scheduler.js';
import { type Grant, createGrant, type SentAt } from '../table/lock-table.js';
import { parseToken } from '../table/common.statements.js';
import type { MysqlPool } from './mysql.pool.js';
import { mariadbBatchStatements } from './mysql.statements.js';

/** Classes of SQLSTATE that prove that the statement did nothing: bad data, a conflict, SQL that the server does not know. */
const ROLLED_BACK = /^(0A|22|23|40|42|45)\w{3}$/;
/** These errors also prove a rollback, but their SQLSTATE is HY000. */
const ROLLED_BACK_CODES = new Set(['ER_LOCK_WAIT_TIMEOUT', 'ER_CHECKREAD', 'ER_UNSUPPORTED_PS']);

/** A row after the statement. MariaDB returns every row, whether it has changed or not. */
interface RowAfter {
  readonly sent: SentAt;
  readonly owner: unknown;
  readonly first: bigint;
  readonly turns: number;
  readonly remainingMs: number;
}

/** Takes and releases many keys with one statement. MySQL cannot do this: it has no RETURNING, and its writes always wait for locked rows. */
export class MariadbBatches {
  readonly #takes: Batcher<RowAfter>;
  readonly #frees: Batcher<RowAfter>;

  /** @param table quoted */
  constructor(pool: MysqlPool, lanes: ConnectionScheduler, table: string) {
    const { takeMany, freeMany } = mariadbBatchStatements(table);
    this.#takes = new Batcher(lanes, 'seeker', batchOf(pool, takeMany));
    this.#frees = new Batcher(lanes, 'holder', batchOf(pool, freeMany));
  }

  get shouldBatchTake(): boolean {
    return this.#takes.shouldBatch;
  }

  get shouldBatchFree(): boolean {
    return this.#frees.shouldBatch;
  }

  /** @returns `undefined` if the key needs a statement of its own */
  async take(key: string, owner: string, turns: number, leaseMs: number): Promise<Grant | undefined> {
    const lease = Math.ceil(leaseMs);
    const row = await this.#takes.add(key, owner, turns, lease);
    // An earlier grant to the same owner may have less time left, or fewer tokens.
    const isTaken = row?.owner === owner && row.remainingMs === lease && row.turns === turns;
    return isTaken ? createGrant(row.first, row.sent, turns, leaseMs) : undefined;
  }

  /**
   * @param first the first token of the grant
   * @returns `false` if the key needs a statement of its own
   */
  async free(key: string, owner: string, first: bigint, used: number): Promise<boolean> {
    const row = await this.#frees.add(key, owner, used);
    // `freeMany` lowers the first token by one. After a later grant, the token would be larger.
    return row?.first === first - 1n && row.owner === null;
  }
}

function batchOf(
  pool: MysqlPool,
  statement: ReturnType<typeof mariadbBatchStatements>['takeMany'],
): BatchStatement<RowAfter> {
  return {
    async run(batch) {
      // Keys are bytes in the table. In hex, no character set can change them.
      const asked = batch.map(([key, ...others]) => [Buffer.from(key).toString('hex'), ...others]);
      const { result: answer, sent } = await pool.execute(
        statement.text,
        statement.bind({ rows: JSON.stringify(asked) }),
      );
      const rows = (answer as unknown[][]).map(statement.read);
      return new Map(
        rows.map(({ key, owner, first, turns, remainingMs }) => [
          String(key),
          { sent, owner, first: parseToken(first), turns: Number(turns), remainingMs: Number(remainingMs) },
        ]),
      );
    },
    isRolledBack(error) {
      const { code, sqlState } = unwrapDriverError(error);
      return ROLLED_BACK_CODES.has(String(code)) || ROLLED_BACK.test(String(sqlState));
    },
  };
}
