/*
 * When a transaction counts as stalled: no part has started or ended, and no query has run, for half a lease length. Its
 * parts are then probably waiting for each other, and turns.ts starts one more.
 *
 * The database server ends a transaction that is idle for a whole lease length, so the other half is left for that part.
 */

import type { UnitConnection } from './unit-connection.js';

const STALL_SHARE_OF_LEASE = 0.5;
/** The extra wait of the outermost parts. Deeper parts get a fraction of it. */
const OUTERMOST_DELAY_MS = 100;

export class StallPolicy {
  #progressAt = 0;

  constructor(
    private readonly leaseLengthMs: number,
    private readonly connection: Pick<UnitConnection, 'queries'>,
  ) {}

  /** Call this when a part starts or ends. */
  recordProgress(): void {
    this.#progressAt = performance.now();
  }

  /**
   * Returns how long until the transaction counts as stalled, if nothing happens in the meantime.
   *
   * @param depth The number of parts around those that are waiting for their turn.
   */
  getRemainingMs(depth: number): number {
    const msSinceProgress = performance.now() - this.#progressAt;
    const msSinceQuery = this.connection.queries?.idleMs ?? Infinity;
    return this.#getLimitMs(depth) - Math.min(msSinceProgress, msSinceQuery);
  }

  /**
   * Deeper parts time out slightly earlier, because an outer part may only be waiting for them. The start of a deeper
   * part counts as progress, so the outer ones then need not overlap.
   */
  #getLimitMs(depth: number): number {
    const delayMs = OUTERMOST_DELAY_MS / (1 + depth);
    return this.leaseLengthMs * STALL_SHARE_OF_LEASE + delayMs;
  }
}
