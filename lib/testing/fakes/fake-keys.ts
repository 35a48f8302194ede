import { lowerCaseIds } from '../../core/keys/id-case.js';

/** What a test has observed and asked for. `FakeLocks` shares it with its lockers and backends. */
export class FakeKeys {
  /** The granted keys, in the order of their grants. */
  readonly acquired: string[] = [];
  /** The keys that the simulated other process holds. */
  readonly busy: KeySet;
  /** The busy keys that fail with a timeout error. */
  readonly timingOut: KeySet;
  /** The keys whose leases get lost as soon as they are acquired. */
  readonly losing: KeySet;
  readonly #normalize: (key: string) => string;

  /**
   * @param ignoresIdCase whether a simulation covers every spelling of a UUID or an ObjectId. A lock converts such an
   *   ID to lower case, and a job does not
   */
  constructor(ignoresIdCase: boolean) {
    this.#normalize = ignoresIdCase ? lowerCaseIds : (key) => key;
    this.busy = new KeySet(this.#normalize);
    this.timingOut = new KeySet(this.#normalize);
    this.losing = new KeySet(this.#normalize);
  }

  isSame(first: string, second: string): boolean {
    return this.#normalize(first) === this.#normalize(second);
  }
}

class KeySet {
  readonly #keys = new Set<string>();

  constructor(private readonly normalize: (key: string) => string) {}

  add(key: string): void {
    this.#keys.add(this.normalize(key));
  }

  delete(key: string): void {
    this.#keys.delete(this.normalize(key));
  }

  has(key: string): boolean {
    return this.#keys.has(this.normalize(key));
  }
}
