import type { MarkStore, ReadMark } from '../../../core/contract/marks.js';
import { Janitor } from '../janitor.js';
import type { Operate } from '../sql.hold.js';

/** Marks in a table of their own: processes of older versions clear the lock table of keys that are idle for a day. */
export class SqlMarks implements MarkStore {
  readonly #janitor = new Janitor((after) => this.operatorOn(undefined)((table) => table.marks.purge(after)));

  constructor(private readonly operatorOn: (key: string | undefined) => Operate) {}

  async read(key: string): Promise<ReadMark> {
    return await this.operatorOn(key)((table) => table.marks.read(key));
  }

  async replace(key: string, expected: string | undefined, text: string, keepMs?: number): Promise<boolean> {
    return await this.operatorOn(key)((table) => table.marks.replace(key, expected, text, keepMs));
  }

  /** There is a connection: what has ended is cleared from now on. */
  start(): void {
    this.#janitor.start();
  }

  /** The connection is closed: cleaning would open it again. */
  stop(): void {
    this.#janitor.stop();
  }
}
