import type { Priority, ConnectionScheduler } from '../pool/connection-scheduler.js';
import { type Grant, createGrant, type SentAt } from '../table/lock-table.js';
import type { Columns, Params, Statement } from '../table/statement.js';
import type { MysqlPool } from './mysql.pool.js';

/**
 * Runs statements through the connection scheduler and parses the results. For `hasWaited`, see
 * {@link ConnectionScheduler.run}.
 */
export class MysqlRunner {
  constructor(
    private readonly pool: MysqlPool,
    private readonly scheduler: ConnectionScheduler,
  ) {}

  /** Runs an acquire statement. Its insert ID is the first token of the grant, or 0 or 1 if the key was not granted. */
  async grant<P extends string>(
    statement: Statement<P>,
    params: Params<NoInfer<P>> & { readonly turns: number },
    leaseMs: number,
    hasWaited = false,
  ): Promise<Grant | undefined> {
    const { id: first, sent } = await this.update('acquirer', statement, params, hasWaited);
    return first > 1n ? createGrant(first, sent, params.turns, leaseMs) : undefined;
  }

  /** Returns the first row, if the statement returns any. */
  async select<P extends string, C extends string>(
    priority: Priority,
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
  ): Promise<{ readonly row: Columns<C> | undefined; readonly sent: SentAt }> {
    const { result, sent } = await this.#run(priority, statement, params);
    const [row] = Array.isArray(result) ? (result as unknown[][]) : [];
    return { row: row && statement.read(row), sent };
  }

  /** Runs a write. `id` is the value that the statement passed to LAST_INSERT_ID(), or 0 if no row matched. */
  async update<P extends string>(
    priority: Priority,
    statement: Statement<P>,
    params: Params<NoInfer<P>>,
    hasWaited = false,
  ): Promise<{ readonly id: bigint; readonly sent: SentAt }> {
    const { result, sent } = await this.#run(priority, statement, params, hasWaited);
    return { id: BigInt((result as { readonly insertId: number | string }).insertId), sent };
  }

  close(): Promise<void> {
    return this.pool.close();
  }

  #run<P extends string>(priority: Priority, statement: Statement<P>, params: Params<P>, hasWaited = false) {
    return this.scheduler.run(priority, () => this.pool.execute(statement.text, statement.bind(params)), hasWaited);
  }
}
