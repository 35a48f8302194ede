import type { ReadMark } from '../../../core/contract/marks.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { isReservedKey } from '../../../core/operations/record-keys.js';
import { isClaimKey } from '../../../core/recipes/claims/claim.record.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';
import { describeMissingTable } from '../../../sql-common/missing-table.js';
import type { Priority } from '../pool/connection-scheduler.js';
import type { Awaitable } from '../table/lock-table.js';
import type { Columns, Params, Statement } from '../table/statement.js';
import type { markStatements } from './mark.statements.js';

/** The engine-specific access to the marks table. */
export interface MarkTableDriver {
  /**
   * Checks the table, and creates it if the engine or its settings call for that. Called until it has succeeded once.
   */
  readonly prepare: () => Awaitable<unknown>;
  /** Whether an error of `prepare` means that the table does not exist. */
  readonly isMissing: (error: unknown) => boolean;
  /** Makes one attempt and returns the first row, if any. Fails with the driver's own errors. */
  readonly run: (
    statement: Statement,
    params: Params<string>,
    priority: Priority,
    hasWaited: boolean,
  ) => Awaitable<Columns<string> | undefined>;
}

/** The TTL of a mark that never expires. It is small enough to stay a safe integer when it is added to the clock. */
const NO_EXPIRY_MS = 1e15;

/**
 * The marks table, which stores small compare-and-set records, such as job records, claims and heartbeats. Plain locks
 * do not need it, so it is prepared on first use. A backend that has created the lock table has already tried to create
 * this one too.
 *
 * At startup, a job with `once: 'tick'` waits up to 10 s for a missing marks table, whereas `LockedStore` only warns.
 */
export class MarkTable {
  #prepared: Promise<unknown> | undefined;

  constructor(
    private readonly sql: ReturnType<typeof markStatements>,
    private readonly driver: MarkTableDriver,
  ) {}

  /** For `hasWaited`, see `ConnectionScheduler.run`. */
  async read(key: string, hasWaited = false): Promise<ReadMark> {
    const row = await this.#run(this.sql.read, { key }, getPriority(key), hasWaited);
    return { text: typeof row?.mark === 'string' ? row.mark : undefined, now: Number(row?.now) };
  }

  /** @returns whether the mark now contains `text` */
  async replace(
    key: string,
    expected: string | undefined,
    text: string,
    keepMs: number = NO_EXPIRY_MS,
  ): Promise<boolean> {
    const params = { key, text, keepMs: Math.ceil(keepMs) };
    if (expected === undefined) await this.#run(this.sql.create, params, getPriority(key));
    else await this.#run(this.sql.replace, { ...params, expected }, getPriority(key));
    return (await this.read(key, true)).text === text;
  }

  /**
   * Deletes the expired marks in one slice after the key `after`. Returns the slice's last key, or `undefined` at the
   * end of the table. Does nothing if this process has never used the table, which may not exist.
   */
  async purge(after: string): Promise<string | undefined> {
    if (this.#prepared === undefined) return undefined;
    const last = await this.#run(this.sql.slice, { after });

    if (last === undefined) {
      await this.#run(this.sql.purgeRest, { after });
      return undefined;
    }

    const to = String(last.to);
    await this.#run(this.sql.purge, { after, to });
    return to;
  }

  /** Resolves when the table exists and can be used. A failure is not cached. */
  async ready(): Promise<void> {
    await (this.#prepared ??= this.#prepare().catch((error: unknown) => {
      this.#prepared = undefined;
      throw error;
    }));
  }

  async #run<P extends string, C extends string>(
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
    priority: Priority = 'holder',
    hasWaited = false,
  ): Promise<Columns<C> | undefined> {
    await this.ready();
    return await this.driver.run(statement, params, priority, hasWaited);
  }

  async #prepare(): Promise<void> {
    try {
      await this.driver.prepare();
    } catch (error) {
      if (!this.driver.isMissing(error)) throw error;
      const message = describeMissingTable(unwrapDriverError(error).message, { table: 'marks', hasCreateOption: true });
      throw new LockBackendError(message, { outcome: 'not-applied', unprepared: true, cause: error });
    }
  }
}

/** Heartbeats, listings and claims must not delay the renewals and releases of leases, so they queue with the acquire attempts. */
function getPriority(key: string): Priority {
  return isReservedKey(key) || isClaimKey(key) ? 'acquirer' : 'holder';
}
