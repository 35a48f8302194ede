import type { Isolation } from './transaction.js';

export interface FencedTransactionOptions {
  /** Default: the DataSource's, or the server's. SQLite's transactions are serializable, whatever is asked for. */
  readonly isolation?: Isolation | undefined;
  /** The fence table; default `nestjs_locked_fences`. */
  readonly table?: string | undefined;
  /**
   * What `currentTick()` says inside of a job with `once: 'tick'`: of all transactions for one tick, one can be committed. So the job
   * is done exactly once, also when its process dies between COMMIT and end. `transaction: true` does so by itself.
   */
  readonly tick?: Date | undefined;
}
