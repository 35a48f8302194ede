// The private members of Prisma that this folder uses, and how to find the root and the transaction of a client.

import type { Method } from '../../../core/util/intercept.js';
import { isObject } from '../../../core/util/is-object.js';
import type { SqlEngine } from '../../../sql-common/engine.js';
import type { FencedScope } from '../joined.client.js';

/** The transaction of a query. Prisma passes this object from the place that builds the query to `_request()`. */
export interface PrismaTransaction {
  /** `itx` for an interactive transaction, which is one with a callback. */
  readonly kind?: string;
  /** A savepoint has the ID of its transaction. */
  readonly id?: unknown;
  /** Added by this package, and only if the query has joined a fenced transaction. */
  readonly joined?: JoinedScope;
}

/** The fenced transaction that a query has joined. */
export interface JoinedScope extends FencedScope<object> {
  /** Set for a query on the `tx` of a nested `$transaction()`. Runs `task` in the async context of that call. */
  readonly enter?: (task: Method) => unknown;
}

/** A query on its way to the database. */
export interface Request {
  /** The operation, such as `findMany` or `executeRaw`. */
  readonly action: string;
  readonly args: unknown;
  readonly transaction?: PrismaTransaction;
}

/** Sends a query that has been built, in the given transaction or else on the pool. */
export type StartQuery = (transaction?: PrismaTransaction) => unknown;

/** A client, an extended client or a `tx`. */
export interface PrismaInternals {
  /** The root: the object from which all extended clients and their transactions inherit. */
  readonly _originalClient: PrismaInternals;
  /** The `provider` of the schema, such as `postgresql`. */
  readonly _activeProvider?: string;
  readonly _extensions?: { isEmpty?(): boolean };
  readonly _engine?: Record<'transaction', Method>;
  readonly _requestHandler?: { readonly dataloader?: object };
  /** Builds a query, which calls `start` when it is first awaited. */
  _createPrismaPromise: (start: StartQuery) => Promise<unknown> | undefined;
  /** Creates a `tx` whose queries have the given transaction. */
  _createItxClient: Method;
  $transaction(...args: unknown[]): unknown;
}

export function getRoot(client: unknown): PrismaInternals {
  return (client as PrismaInternals)._originalClient;
}

/** Returns the engine by whose rules the client's SQL is read. Prisma's `mysql` includes MariaDB. */
export function getEngine(client: unknown): SqlEngine {
  const provider = (client as PrismaInternals)._activeProvider;
  return provider === 'mysql' || provider === 'sqlite' ? provider : 'postgres';
}

/** Returns the last object in the prototype chain of the client's root that defines this method. A mock may have none. */
export function findPrismaPrototype(client: unknown, method: string): object | undefined {
  let owner: object | undefined;

  for (let object: unknown = getRoot(client); isObject(object); object = Object.getPrototypeOf(object)) {
    if (Object.hasOwn(object, method)) owner = object;
  }

  return owner;
}

export function isRawQuery({ action }: Request): boolean {
  return action.endsWith('Raw');
}

/**
 * Returns the transaction that a query on `client` would get. A mock, or the object of another library, has none.
 * Prisma has no member for it, so this builds a query that sends nothing, and only notes its transaction.
 */
export function getTransaction(client: unknown): PrismaTransaction | undefined {
  let found: PrismaTransaction | undefined;
  const noteTransaction: StartQuery = (transaction) => {
    found = transaction;
    return transaction ?? {}; // Prisma needs an object as the result.
  };

  const query = (client as Partial<PrismaInternals> | undefined)?._createPrismaPromise?.(noteTransaction);
  void query?.then(); // Starts the query synchronously.
  return found;
}
