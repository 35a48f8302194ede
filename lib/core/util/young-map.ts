/** At least this many entries are deleted between two copies. */
const MIN_DELETES = 256;
/** A large map is copied less often, so a delete stays O(1) on average. */
const DELETES_PER_ENTRY = 4;

/**
 * A map for short-lived entries.
 *
 * V8 rebuilds the table of a `Map` as entries come and go. Once the `Map` is in the old generation, the discarded
 * tables keep deleted values alive until the next full garbage collection. This class avoids that by periodically
 * copying its entries to a new `Map`, which reduces the time spent on garbage collection for each lock.
 */
export class YoungMap<K, V> {
  #map = new Map<K, V>();
  #deletes = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  set(key: K, value: V): void {
    this.#map.set(key, value);
  }

  delete(key: K): void {
    this.#map.delete(key);
    if (++this.#deletes < MIN_DELETES + DELETES_PER_ENTRY * this.#map.size) return;
    this.#deletes = 0;
    this.#map = new Map(this.#map);
  }

  /** Returns a copy, so the caller may change the map in its loop. */
  values(): V[] {
    return [...this.#map.values()];
  }

  /** Returns a copy, as {@link values} does. */
  keys(): K[] {
    return [...this.#map.keys()];
  }
}
