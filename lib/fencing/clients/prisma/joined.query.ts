/*
 * Chooses the transaction for a query of a joined client. Prisma builds a query when its method is called, but starts it
 * only when it is first awaited, which can be in another async context. The first rule that applies decides:
 *
 * 1. A transaction that Prisma supplies stays, as for the queries of its own `$transaction([...])`.
 * 2. The query joins the fenced transaction in which it was built.
 * 3. It joins the fenced transaction in which it is first awaited, if that is another one.
 * 4. It runs on the pool.
 *
 * The rules also choose the async context of the query's hooks, which are the functions of Prisma's query extensions.
 * That context decides which transaction a hook's own queries join. Under rules 1 and 3, it is where the query is
 * awaited. Under rules 2 and 4, it is where the query was built, if that was in a fenced transaction. The exception is
 * a query of rule 2 that a part of the same transaction awaits: its hooks run in that part.
 */

import { bindSlots } from '../../../core/async-context/context-slot.js';
import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import type { Method } from '../../../core/util/intercept.js';
import type { FencedScope } from '../joined.client.js';
import { findJoinedInstance, findOwnScope } from './joined.registry.js';
import { getTransaction, type PrismaTransaction, type StartQuery } from './prisma.internals.js';

/** Intercepts `_createPrismaPromise()` of the client `root`. */
export function buildQuery(root: object, [start, ...rest]: [StartQuery, ...unknown[]], createPromise: Method): unknown {
  const builtIn = findOwnScope(root);
  const joinedWhenBuilt = tryToJoin(builtIn);
  const startWhereBuilt = builtIn ? bindSlots(start) : start;

  const startWhenAwaited: StartQuery = (supplied) => {
    if (supplied) return start(supplied);
    const awaitedIn = findOwnScope(root);
    const isSameScope = awaitedIn === builtIn;

    if (joinedWhenBuilt) {
      // The query's hooks belong to the part that waits for it, such as a nested `$transaction([...])`.
      const isAwaitedByPart = isSameScope && isInOwnPart(builtIn);
      return isAwaitedByPart ? start(joinedWhenBuilt) : startWhereBuilt(joinedWhenBuilt);
    }

    const joinedWhenAwaited = isSameScope ? undefined : tryToJoin(awaitedIn);
    return joinedWhenAwaited ? start(joinedWhenAwaited) : startWhereBuilt(undefined);
  };

  return createPromise(startWhenAwaited, ...rest);
}

/** Returns the transaction for a query of the calling code, or `undefined` if `scope` does not accept it. */
function tryToJoin(scope: FencedScope<object> | undefined): PrismaTransaction | undefined {
  if (!scope || !findJoinedInstance(scope.client)?.joins) return undefined;
  // Building a query must not throw. If the unit refuses the query, sendRequest() throws that error.
  const isAccepted = ignoreErrors(() => scope.unit.acceptsQueries()) ?? false;
  return isAccepted ? { ...getTransaction(scope.tx), joined: scope } : undefined;
}

/** Whether the calling code runs in a part of the transaction, such as a joined method, and is no event handler. */
function isInOwnPart(scope: FencedScope<object> | undefined): boolean {
  return scope !== undefined && scope.unit.isOwner && scope.unit.isInPart;
}
