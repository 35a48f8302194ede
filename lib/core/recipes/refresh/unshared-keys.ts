import { warn } from '../../warnings/warn.js';

/** The set is cleared at this size. Detecting a key again costs only one unnecessary wait. */
const MAX_KEYS = 1_000;

/**
 * The keys of `refresh()` whose values other processes load, but this process cannot find in its cache. The cache is
 * then not shared, so waiting for the lock is useless, and the process loads these keys without it. `CacheLoad` detects
 * them.
 *
 * A dead holder leaves no value either, so a key is only added if `HolderWatch` considers the holder alive. On ZooKeeper and
 * a Redis quorum, a waiter cannot see that the holder renews its lease, so the holder counts as alive only for the first
 * 45 % of a lease. A key with a slower load is therefore not detected. On ZooKeeper, the key of a dead holder can also
 * become free within that time, and is then added by mistake.
 */
export class UnsharedKeys {
  readonly #keys = new Set<string>();
  #hasWarned = false;

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** Call this when a value from another process is found in the cache after all. */
  delete(key: string): void {
    this.#keys.delete(key);
  }

  add(key: string): void {
    if (this.#keys.size >= MAX_KEYS) this.#keys.clear();
    this.#keys.add(key);
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const problem = `Another process just loaded ${JSON.stringify(key)}, but the value is not in this process's cache, so each process loads it separately.`;
    const fix =
      'Pass refresh() a cache that all processes share. The default NestJS cache is in memory and is not shared. ' +
      'If two different caches use the same keys, set a different `namespace` for each.';
    warn('cache-not-shared', `${problem} ${fix}`);
  }
}
