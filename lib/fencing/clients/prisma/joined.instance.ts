/*
 * Makes the queries of a PrismaClient join the fenced transaction of their caller. It intercepts three methods:
 *
 * - `_createPrismaPromise()` builds a query. joined.query.ts chooses its transaction.
 * - `_request()` sends a query. joined.request.ts checks it.
 * - `$transaction()` begins a transaction. joined.nested.ts makes it a part of the fenced one.
 *
 * The first belongs to the instance's root, from which its extended clients inherit. The others are intercepted on Prisma's
 * own class, because only that reaches a call on `super`, a copy of the instance, and a second instance.
 */

import { addInterceptor, getOriginal, type Method } from '../../../core/util/intercept.js';
import { runTransaction } from './joined.nested.js';
import { buildQuery } from './joined.query.js';
import { addJoinedInstance, findJoinedInstance } from './joined.registry.js';
import { sendRequest } from './joined.request.js';
import { findPrismaPrototype, getRoot, type PrismaInternals } from './prisma.internals.js';

const joinedPrototypes = new WeakSet<object>();

/** Does nothing for a mock, or for an instance that has already joined. */
export function joinInstance(client: object): void {
  const prototype = findPrismaPrototype(client, '_createItxClient');
  if (!prototype || findJoinedInstance(client)) return;
  addJoinedInstance(client);

  const root = getRoot(client);

  // For a constructor with `forwardRef()`, NestJS injects a copy, which has its own `_createPrismaPromise()`.
  for (const owner of [root, client]) {
    const own: unknown = Object.getOwnPropertyDescriptor(owner, '_createPrismaPromise')?.value;
    const isUnchanged = own !== undefined && getOriginal(own) === own;
    if (isUnchanged) addInterceptor(owner, '_createPrismaPromise', buildQuery.bind(undefined, root));
  }

  if (joinedPrototypes.has(prototype)) return;
  joinedPrototypes.add(prototype);
  addInterceptor(prototype, '_request', sendRequest);
  addInterceptor(prototype, '$transaction', joinTransaction);
}

function joinTransaction(args: unknown[], begin: Method, client: unknown): unknown {
  const isJoined = findJoinedInstance(client) !== undefined;
  return isJoined ? runTransaction(client as PrismaInternals, args, () => begin(...args)) : begin(...args);
}
