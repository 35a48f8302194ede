// What is known about each instance of a class from `joinTransactions(PrismaClient)`. An instance shares its entry with
// its extended clients and their transactions, because they have the same root.

import { getFields } from '../../check/result-rows.js';
import { type FencedScope, findScope } from '../joined.client.js';
import { getRoot } from './prisma.internals.js';

class JoinedInstance {
  #isRegistered = false;
  #hasExtensionMethods = false;

  /** @param service The application's class of the instance, such as `PrismaService`. */
  constructor(readonly service: object) {}

  /** Whether the instance, or one of its extended clients, was passed to `prismaTransactions()`. */
  get isRegistered(): boolean {
    return this.#isRegistered;
  }

  /** Whether an extension has added methods to one of its extended clients. */
  get hasExtensionMethods(): boolean {
    return this.#hasExtensionMethods;
  }

  markRegistered(): void {
    this.#isRegistered = true;
  }

  /** @param extension The argument of `$extends()`. */
  noteExtension(extension: unknown): void {
    const addsMethods = ['model', 'client', 'result'].some((component) => getFields(extension)[component]);
    if (addsMethods) this.#hasExtensionMethods = true;
  }
}

const instancesByRoot = new WeakMap<object, JoinedInstance>();

export function addJoinedInstance(client: object, service: object): void {
  instancesByRoot.set(getRoot(client), new JoinedInstance(service));
}

/** Returns `undefined` if `client` does not come from `joinTransactions()`. */
export function findJoinedInstance(client: unknown): JoinedInstance | undefined {
  return instancesByRoot.get(getRoot(client));
}

/** Returns the innermost fenced transaction around the calling code that runs on the same instance as `client`. */
export function findOwnScope(client: unknown): FencedScope<object> | undefined {
  return findScope((registered) => getRoot(registered) === getRoot(client));
}
