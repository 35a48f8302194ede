import type { Wish } from '../../../core/contract/backend.js';
import { encodePathSegment } from '../client/nodes.js';

/*
 * The name of a lock znode contains its owner and its lock mode. With the default recipe:
 * - `_c_<owner>-lock-<sequence>` is exclusive, as in Curator's InterProcessMutex.
 * - `_c_<owner>-shared-lock-<sequence>` is shared.
 * - `_c_<owner>-permits5-shared-lock-<sequence>` is one of five permits.
 *
 * A client that does not know the last two forms treats them as exclusive, and waits for them.
 */

export function belongsToOwner(owner: string, name: string): boolean {
  return name.startsWith(`_c_${encodePathSegment(owner)}-`);
}

/**
 * Builds and parses the znode names of one Curator recipe, so that Curator and this backend exclude each other on the
 * same path.
 */
export class NodeNames {
  readonly #sharedPattern: RegExp;

  constructor(
    private readonly exclusive: string,
    private readonly shared: string,
  ) {
    this.#sharedPattern = new RegExp(`(?:-permits(\\d+)-)?${shared}-?\\d+$`);
  }

  /** Returns the znode name without the sequence number, which the server appends. */
  getPrefix(owner: string, { mode, permits }: Wish): string {
    const limit = permits === undefined ? '' : `permits${String(permits)}-`;
    return `_c_${encodePathSegment(owner)}-${limit}${mode === 'shared' ? this.shared : this.exclusive}`;
  }

  /**
   * Returns how many concurrent holders a znode allows: 1 if it is exclusive, `Infinity` if it is shared without
   * `permits`.
   */
  parsePermits(name: string): number {
    const match = this.#sharedPattern.exec(name);
    return match ? Number(match[1] ?? Infinity) : 1;
  }

  isShared(name: string): boolean {
    return this.#sharedPattern.test(name);
  }

  parseSequence(name: string): number {
    return Number(this.#getSortKey(name));
  }

  /** Sorts znode names into queue order, oldest first. */
  sortBySequence(names: readonly string[]): string[] {
    const ranked = names.map((name) => ({ name, rank: this.#getSortKey(name) }));
    ranked.sort((a, b) => (a.rank < b.rank ? -1 : Number(a.rank > b.rank)));
    return ranked.map(({ name }) => name);
  }

  /**
   * Returns the text that Curator sorts by: the part after the lock mode, or the whole name if it has no known lock
   * mode.
   */
  #getSortKey(name: string): string {
    const kind = [this.exclusive, this.shared].find((candidate) => name.includes(candidate));
    return kind === undefined ? name : name.slice(name.lastIndexOf(kind) + kind.length);
  }
}

/** The naming schemes of Curator's InterProcessMutex and InterProcessReadWriteLock. */
export const RECIPES = {
  mutex: new NodeNames('lock-', 'shared-lock-'),
  'read-write-lock': new NodeNames('__WRIT__', '__READ__'),
} as const;
export type Recipe = keyof typeof RECIPES;
