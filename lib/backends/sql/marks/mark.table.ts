import type { ReadMark } from '../../../core/contract/marks.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import type { Awaitable } from '../table/lock-table.js';
import type { Columns, Params, Statement } from '../table/statement.js';
import type { markStatements } from './mark.statements.js';

/** How an engine runs the statements of this table. */
export interface MarkTableDriver {
  /** Makes the table where that is the engine's custom; once for each connection to the database. */
  readonly prepare: () => Awaitable<unknown>;
  /** Whether it fails because there is no such table. */
  readonly isMissing: (error: unknown) => boolean;
  /** Makes one attempt and returns the first row, if any. Fails with the driver's own errors. */
  readonly run: (statement: Statement, params: Params<string>) => Awaitable<Columns<string> | undefined>;
}

/** Longer than anybody waits, and still a whole number when it is added to the clock. */
const FOR_EVER_MS = 1e15;

const MISSING =
  'The table of marks does not exist. `once` and the store for @nestjs/locks need it, and shared keys on MySQL. Run the migration CreateMarks1767225600002 or the DDL of markTableDdl(), or let it be made: `createTable: true`.';

/** The table of marks, which nobody needs who only takes locks: it is opened when a mark is first asked for. */
export class MarkTable {
  #prepared: Promise<unknown> | undefined;

  constructor(
    private readonly sql: ReturnType<typeof markStatements>,
    private readonly access: MarkTableDriver,
  ) {}

  async read(key: string): Promise<ReadMark> {
    const row = await this.#run(this.sql.read, { key });
    return { text: typeof row?.mark === 'string' ? row.mark : undefined, now: Number(row?.now) };
  }

  /** @returns whether `text` stands there now */
  async replace(
    key: string,
    expected: string | undefined,
    text: string,
    keepMs: number = FOR_EVER_MS,
  ): Promise<boolean> {
    const params = { key, text, keepMs: Math.ceil(keepMs) };
    if (expected === undefined) await this.#run(this.sql.create, params);
    else await this.#run(this.sql.replace, { ...params, expected });
    return (await this.read(key)).text === text;
  }

  /**
   * Forgets what has ended in a slice of the table behind the key `after`; returns where the next one begins. Leaves that to others,
   * if nobody here has needed the table.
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

  /** Settles when the table is there, and may be used. */
  async ready(): Promise<void> {
    await (this.#prepared ??= this.#prepare().catch((error: unknown) => {
      this.#prepared = undefined;
      throw error;
    }));
  }

  async #run<P extends string, C extends string>(
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
  ): Promise<Columns<C> | undefined> {
    await this.ready();
    return await this.access.run(statement, params);
  }

  async #prepare(): Promise<void> {
    try {
      await this.access.prepare();
    } catch (error) {
      if (!this.access.isMissing(error)) throw error;
      throw new LockBackendError(MISSING, { outcome: 'not-applied', unprepared: true, cause: error });
    }
  }
}
