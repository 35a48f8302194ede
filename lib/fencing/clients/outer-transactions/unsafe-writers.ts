// The holders that have read and then written in one older transaction, without a row lock. A long transaction can take
// any number of locks, so this keeps a released lease only if COMMIT needs it for its report.

import type { InternalLease } from '../../../core/lease/internal-lease.js';
import type { WarningId } from '../../../core/warnings/warning-catalogue.js';

interface Writer {
  /** How to report the holder. */
  readonly id: WarningId;
  /** The number of writers that were added before it. */
  readonly position: number;
}

export class UnsafeWriters {
  readonly #writers = new Map<InternalLease, Writer>();
  #added = 0;

  /** The argument for a later {@link rollBackTo}. */
  get position(): number {
    return this.#added;
  }

  add(lease: InternalLease, id: WarningId): void {
    if (this.#writers.has(lease) || this.#hasReleasedEqual(lease, id)) return;
    this.#writers.set(lease, { id, position: this.#added++ });
  }

  delete(lease: InternalLease): void {
    this.#writers.delete(lease);
  }

  /** Forgets the holders that have first written since that position. */
  rollBackTo(position: number): void {
    for (const [lease, writer] of this.#writers) {
      if (writer.position >= position) this.#writers.delete(lease);
    }
  }

  /** Returns the leases that are already released, oldest first, by the ID with which to report them. */
  groupReleased(): Map<WarningId, InternalLease[]> {
    const released = this.#writers.keys().filter((lease) => lease.isFinished);
    return Map.groupBy(released, (lease) => (this.#writers.get(lease) as Writer).id);
  }

  /**
   * Whether an earlier holder already causes the same report. Once it is released, it cannot take a row lock, and a savepoint
   * that undoes its write also undoes all later ones.
   */
  #hasReleasedEqual({ context, settings }: InternalLease, id: WarningId): boolean {
    for (const [earlier, writer] of this.#writers) {
      const isEqual = writer.id === id && earlier.settings.method === settings.method && earlier.context === context;
      if (isEqual && earlier.isFinished) return true;
    }

    return false;
  }
}
