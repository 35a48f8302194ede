import type { LockInfo } from '../../core/operations/lock-info.js';
import { systemClock } from '../../core/time/clock.js';
import type { FormerLeader } from './dashboard.messages.js';

/** How long an election stays on the page after its leader was last seen. */
const RETENTION_MS = 10 * 60_000;

/** Remembers the leaders that the dashboard has shown, because an election without candidates leaves nothing to list. */
export class LeaderHistory {
  readonly #seen = new Map<string, { readonly leader: Omit<FormerLeader, 'isHeld'>; readonly until: number }>();

  /** Records the leaders among `locks`, and returns the recent leaders that are no longer among them. */
  update(locks: readonly LockInfo[]): Omit<FormerLeader, 'isHeld'>[] {
    const now = systemClock.mono();
    const current = new Set<string>();

    for (const { key, holders } of locks) {
      const holder = holders.find(({ role }) => role === 'leader');
      if (!holder) continue;
      current.add(key);
      this.#seen.set(key, { leader: { key, holder }, until: now + RETENTION_MS });
    }

    for (const [key, { until }] of this.#seen) {
      if (until <= now) this.#seen.delete(key);
    }

    return [...this.#seen.values()].map(({ leader }) => leader).filter(({ key }) => !current.has(key));
  }
}
