import { toShortName } from '../../../../lib/backends/sql/mysql/owner-column.js';
import { findStoredName } from '../../../../lib/backends/sql/postgres/process-channel.js';

/** The entries that were seen in a server's queues. Redis stores the owner, and the SQL backends a hash of it. */
export class QueueEntries {
  readonly #entries = new Set<string>();

  get size(): number {
    return this.#entries.size;
  }

  /** @returns whether the entry is new */
  add(entry: string): boolean {
    const isNew = !this.#entries.has(entry);
    this.#entries.add(entry);
    return isNew;
  }

  has(owner: string): boolean {
    if (this.size === 0) return false;
    const entries = this.#entries;
    return entries.has(owner) || entries.has(toShortName(owner)) || findStoredName(owner, [...entries]) !== undefined;
  }
}
