import { systemClock } from '../../../core/time/clock.js';
import { ExpiringMap } from '../../../core/time/expiring-map.js';

/** A contended key will probably be contended again within this time. */
const TTL_MS = 1_000;

/**
 * Remembers which keys were recently contended between processes. The short statements `take` and `free` acquire and
 * release only a key that nobody waits for. They would do nothing for a contended key, so the full statement is sent
 * immediately. A wrong guess only costs time.
 */
export class ContendedKeys {
  readonly #keys = new ExpiringMap<true>();

  add(key: string): void {
    this.#keys.set(key, true, systemClock.mono() + TTL_MS);
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }
}
