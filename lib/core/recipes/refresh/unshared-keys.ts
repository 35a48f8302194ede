import { warn } from '../../util/warn.js';

/** Each costs one useless wait to learn, so not all need to be remembered. */
const MOST_KEYS = 1_000;

/** Values that other processes load, and that this process does not find in its cache: it does not wait for them again. */
export class UnsharedKeys {
  readonly #keys = new Set<string>();
  #isWarned = false;

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** A value that another process has loaded has been found after all. */
  delete(key: string): void {
    this.#keys.delete(key);
  }

  add(key: string): void {
    if (this.#keys.size >= MOST_KEYS) this.#keys.clear();
    this.#keys.add(key);
    if (this.#isWarned) return;
    this.#isWarned = true;
    const what = 'Another process has just loaded this value, and the cache does not have it';
    const cure =
      'Give refresh() a cache that all processes share; the default one of NestJS is in the memory of one process. ' +
      'If two caches have the same keys, give each a `namespace`.';
    warn('CACHE', `${what}: ${JSON.stringify(key)}. So each process loads it for itself. ${cure}`);
  }
}
