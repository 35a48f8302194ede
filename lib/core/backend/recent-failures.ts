/** How long a failure is remembered for later calls on its key. */
const TTL_MS = 10_000;
const MAX_KEYS = 1_000;

interface Failure {
  readonly error: unknown;
  readonly expiresAt: number;
}

/**
 * Remembers the keys whose latest request to the backend has failed. If the wait of a call on such a key ends without a reply,
 * `OutageDetector` reports an outage with that error as its cause, instead of a timeout.
 */
export class RecentFailures {
  /** By key, oldest first. */
  readonly #failures = new Map<string, Failure>();

  add(key: string, error: unknown, now: number): void {
    // `delete()` also evicts old entries, which makes room. Setting the key anew then moves it to the end of the map.
    this.delete(key, now);
    this.#failures.set(key, { error, expiresAt: now + TTL_MS });
  }

  find(key: string, now: number): Failure | undefined {
    const failure = this.#failures.get(key);
    return failure && now < failure.expiresAt ? failure : undefined;
  }

  /** Forgets the failure of `key`, and those that are too old or too many. */
  delete(key: string, now: number): void {
    if (this.#failures.size === 0) return;
    this.#failures.delete(key);

    for (const [oldestKey, { expiresAt }] of this.#failures) {
      if (now < expiresAt && this.#failures.size < MAX_KEYS) return;
      this.#failures.delete(oldestKey);
    }
  }
}
