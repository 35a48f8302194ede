import type { Settings } from '../contract/options.js';

/** Counts the callers that are waiting, either for one key or for all keys of a Locker. */
export class WaiterCounts {
  #total = 0;
  /** The waiting event handlers that their own backlog limits, instead of the Locker's quota. */
  #withOwnQuota = 0;

  get total(): number {
    return this.#total;
  }

  /** The waiters that count towards the Locker's quota. */
  get inQuota(): number {
    return this.#total - this.#withOwnQuota;
  }

  update({ hasOwnQuota }: Settings, change: 1 | -1): void {
    this.#total += change;
    if (hasOwnQuota) this.#withOwnQuota += change;
  }
}
