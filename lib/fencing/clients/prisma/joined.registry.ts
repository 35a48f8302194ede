// What is known about each instance of PrismaClient that joins transactions. An instance shares its entry with its
// extended clients and their transactions, because they have the same root: the object from which they all inherit.

import { type FencedScope, findScope } from '../joined.client.js';
import { getRoot } from './prisma.internals.js';

class JoinedInstance {
  #isBehindHost = false;

  /**
   * Whether its queries join. Behind a registered TransactionHost, its writes are refused instead, because a method with
   * `Propagation.RequiresNew` would silently lose its own commit.
   */
  get joins(): boolean {
    return !this.#isBehindHost;
  }

  markBehindHost(): void {
    this.#isBehindHost = true;
  }
}

const instancesByRoot = new WeakMap<object, JoinedInstance>();

export function addJoinedInstance(client: object): void {
  instancesByRoot.set(getRoot(client), new JoinedInstance());
}

/** Returns `undefined` if `client` belongs to an instance that is not registered. */
export function findJoinedInstance(client: unknown): JoinedInstance | undefined {
  return instancesByRoot.get(getRoot(client));
}

/** Returns the innermost fenced transaction around the calling code that runs on the same instance as `client`. */
export function findOwnScope(client: unknown): FencedScope<object> | undefined {
  return findScope((registered) => getRoot(registered) === getRoot(client));
}
