/** Who is to be woken, by the name under which a telling comes. */
export class WakeRegistry<Detail = never> {
  readonly #waiting = new Map<string, Set<(detail?: Detail) => void>>();

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** @returns takes it out again */
  add(name: string, wake: (detail?: Detail) => void): () => void {
    const wakes = this.#waiting.get(name) ?? new Set();
    this.#waiting.set(name, wakes.add(wake));
    return () => {
      wakes.delete(wake);
      if (wakes.size === 0 && this.#waiting.get(name) === wakes) this.#waiting.delete(name);
    };
  }

  wake(name: string, detail?: Detail): void {
    for (const wake of [...(this.#waiting.get(name) ?? [])]) wake(detail);
  }

  wakeAll(): void {
    for (const name of [...this.#waiting.keys()]) this.wake(name);
  }
}

/**
 * What stands for a key where tellings are seen by others (FNV-1a over UTF-16 units, 32 bits in hex). It only spreads
 * keys: two of the same hash wake each other for nothing.
 */
export function keyHash(key: string): string {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash >>> 0).toString(16).padStart(8, '0');
}
