import type { ReadMark } from '../../../core/contract/marks.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import type { Awaitable } from '../table/lock-table.js';
import type { MarkStatement } from './mark.statements.js';

type Rows = readonly (readonly unknown[])[];

/** How an engine runs the statements of this table. */
export interface MarkAccess {
  /** Makes the table where that is the engine's custom; once for each connection to the database. */
  readonly prepare: () => Awaitable<unknown>;
  /** Whether it fails because there is no such table. */
  readonly isMissing: (error: unknown) => boolean;
  /** One attempt. Fails with the driver's own errors; rows come back as arrays. */
  readonly run: (statement: MarkStatement, values: readonly (string | number)[]) => Awaitable<Rows>;
}

/** Longer than anybody waits, and still a whole number when it is added to the clock. */
const FOR_EVER_MS = 1e15;

const MISSING =
  'The table of marks does not exist. `once` and the store for @nestjs/locks need it, and shared keys on MySQL. Run the migration CreateMarks1767225600002 or the DDL of markTableDdl(), or let it be made: `createTable: true`.';

/** The table of marks, which nobody needs who only takes locks: it is opened when a mark is first asked for. */
export class MarkTable {
  #prepared: Promise<unknown> | undefined;

  constructor(private readonly access: MarkAccess) {}

  async read(key: string): Promise<ReadMark> {
    const [row] = await this.#run('read', [key]);
    const text = row?.[1];
    return { text: typeof text === 'string' ? text : undefined, now: Number(row?.[0]) };
  }

  /** @returns whether `text` stands there now */
  async replace(
    key: string,
    expected: string | undefined,
    text: string,
    keepMs: number = FOR_EVER_MS,
  ): Promise<boolean> {
    const keep = Math.ceil(keepMs);
    if (expected === undefined) await this.#run('create', [key, text, keep]);
    else await this.#run('replace', [text, keep, key, expected]);
    return (await this.read(key)).text === text;
  }

  /**
   * Forgets what has ended in a slice of the table behind the key `after`; returns where the next one begins. Leaves that to others,
   * if nobody here has needed the table.
   */
  async purge(after: string): Promise<string | undefined> {
    if (this.#prepared === undefined) return undefined;
    const [last] = await this.#run('slice', [after]);
    if (last === undefined) {
      await this.#run('purgeRest', [after]);
      return undefined;
    }
    const to = String(last[0]);
    await this.#run('purge', [after, to]);
    return to;
  }

  /** Settles when the table is there, and may be used. */
  async ready(): Promise<void> {
    await (this.#prepared ??= this.#prepare().catch((error: unknown) => {
      this.#prepared = undefined;
      throw error;
    }));
  }

  async #run(statement: MarkStatement, values: readonly (string | number)[]): Promise<Rows> {
    await this.ready();
    return await this.access.run(statement, values);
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
