import type { Wish } from '../../../core/contract/backend.js';
import { encodePathSegment } from '../client/nodes.js';

/*
 * The name of a node tells who made it, and in which way the key is wanted: `_c_<id>-lock-<number>` alone, as the nodes of
 * Curator's InterProcessMutex; `_c_<id>-shared-lock-<number>` together with others; `_c_<id>-permits5-shared-lock-<number>`
 * together with four others at most. Whoever knows nothing of the last two takes them for the first, and waits for them.
 */

export function belongsToOwner(owner: string, name: string): boolean {
  return name.startsWith(`_c_${encodePathSegment(owner)}-`);
}

/** The names of nodes after one of Curator's recipes, so that its locks and ours exclude each other on one path. */
export class NodeNames {
  readonly #sharing: RegExp;

  constructor(
    private readonly alone: string,
    private readonly shared: string,
  ) {
    this.#sharing = new RegExp(`(?:-permits(\\d+)-)?${shared}-?\\d+$`);
  }

  /** To which the server appends the number. */
  getPrefix(owner: string, { mode, permits }: Wish): string {
    const limit = permits === undefined ? '' : `permits${String(permits)}-`;
    return `_c_${encodePathSegment(owner)}-${limit}${mode === 'shared' ? this.shared : this.alone}`;
  }

  /** How many may hold the key at once, if it is for whoever made this node: 1 where that one wants it alone. */
  parsePermits(name: string): number {
    const sharing = this.#sharing.exec(name);
    return sharing ? Number(sharing[1] ?? Infinity) : 1;
  }

  parseSequence(name: string): number {
    return Number(this.#rankOf(name));
  }

  /** First come, first. */
  sortBySequence(names: readonly string[]): string[] {
    const ranked = names.map((name) => ({ name, rank: this.#rankOf(name) }));
    ranked.sort((one, other) => (one.rank < other.rank ? -1 : Number(one.rank > other.rank)));
    return ranked.map(({ name }) => name);
  }

  /** What Curator orders nodes by, whatever stands before it; the whole name where it finds nothing of its own. */
  #rankOf(name: string): string {
    const kind = [this.alone, this.shared].find((one) => name.includes(one));
    return kind === undefined ? name : name.slice(name.lastIndexOf(kind) + kind.length);
  }
}

/** By the names of Curator's classes: InterProcessMutex, InterProcessReadWriteLock. */
export const RECIPES = {
  mutex: new NodeNames('lock-', 'shared-lock-'),
  'read-write-lock': new NodeNames('__WRIT__', '__READ__'),
} as const;
export type Recipe = keyof typeof RECIPES;
