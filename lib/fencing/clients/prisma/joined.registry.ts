// What is known about each instance of PrismaClient that joins transactions. An instance shares its entry with its
// extended clients and their transactions, because they have the same root.

import { getFields } from '../../check/result-rows.js';
import { type FencedScope, findScope } from '../joined.client.js';
import { getRoot } from './prisma.internals.js';

/** The function that has made an instance join. */
export type Origin = 'joinTransactions()' | 'prismaTransactions()';

class JoinedInstance {
  #isRegistered = false;
  #isBehindHost = false;
  #hasExtensionMethods = false;

  constructor(private readonly origin: Origin) {}

  /** Whether the instance, or one of its extended clients, was passed to `prismaTransactions()`. */
  get isRegistered(): boolean {
    return this.#isRegistered;
  }

  /**
   * Whether its queries join. Behind a registered TransactionHost, its writes are refused instead, because a method with
   * `Propagation.RequiresNew` would silently lose its own commit.
   */
  get joins(): boolean {
    return this.origin === 'joinTransactions()' || !this.#isBehindHost;
  }

  /** Whether an extension may have added methods to an extended client. Only `joinTransactions()` sees all extensions. */
  get mayHaveExtensionMethods(): boolean {
    return this.#hasExtensionMethods || this.origin !== 'joinTransactions()';
  }

  markRegistered(): void {
    this.#isRegistered = true;
  }

  markBehindHost(): void {
    this.#isBehindHost = true;
  }

  /** @param extension The argument of `$extends()`. */
  noteExtension(extension: unknown): void {
    const addsMethods = ['model', 'client', 'result'].some((component) => getFields(extension)[component]);
    if (addsMethods) this.#hasExtensionMethods = true;
  }
}

const instancesByRoot = new WeakMap<object, JoinedInstance>();

export function addJoinedInstance(client: object, origin: Origin): void {
  instancesByRoot.set(getRoot(client), new JoinedInstance(origin));
}

/** Returns `undefined` if `client` is neither registered nor from `joinTransactions()`. */
export function findJoinedInstance(client: unknown): JoinedInstance | undefined {
  return instancesByRoot.get(getRoot(client));
}

/** Returns the innermost fenced transaction around the calling code that runs on the same instance as `client`. */
export function findOwnScope(client: unknown): FencedScope<object> | undefined {
  return findScope((registered) => getRoot(registered) === getRoot(client));
}
