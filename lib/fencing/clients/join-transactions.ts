import { LockUsageError } from '../../core/contract/errors.js';
import { getFields } from '../check/result-rows.js';
import { hasMethods, type WithMethods } from '../transaction/client/transaction-client.js';
import { joinPool, unwrapPool } from './pools/joined.pool.js';
import { isPgPool } from './pools/pg.client.js';
import { joinPrismaClass, type PrismaClass } from './prisma/joined.prisma.js';
import { findJoinedInstance } from './prisma/joined.registry.js';
import { getRoot } from './prisma/prisma.internals.js';

/**
 * Makes the queries of a method with `transaction: true` run in its fenced transaction, without `currentTransaction()`.
 * Queries in `detached()`, in event handlers that nobody waits for, and after the method has ended use the pool.
 * A nested transaction becomes part of the fenced one, which rolls back if the nested one fails.
 *
 * @param client The class `PrismaClient`, or a `Pool` of `pg`. It is not changed, so use only the result.
 * @returns a class to extend, whose instance you register with `prismaTransactions()`, or a pool for Drizzle, Kysely or
 * plain SQL, which you register with `pgTransactions()`
 * @throws LockUsageError for any other argument, except a test's mock
 */
export function joinTransactions<
  Client extends (new (...args: never[]) => object) | (WithMethods<'connect'> & { readonly totalCount: number }),
>(client: Client): Client {
  if (typeof client === 'function' && hasMethods(client.prototype, '$transaction', '$queryRawUnsafe'))
    return joinPrismaClass(client as PrismaClass) as object as Client;
  if (isPgPool(client)) return joinPool(client) as Client;
  if (isMock(client)) return client;
  throw new LockUsageError(
    'joinTransactions() needs the class PrismaClient or an instance of the Pool of pg. Write `class PrismaService extends ' +
      'joinTransactions(PrismaClient)`, or give `joinTransactions(new Pool())` to Drizzle or Kysely. With other clients, use currentTransaction().',
  );
}

/** Whether `client`, which may be an instance of Drizzle, joins the transactions of the registered client. */
export function joinsTransactionsOf(client: object, registered: object): boolean {
  if (findJoinedInstance(client)) return getRoot(client) === getRoot(registered);
  const pool = getFields(client)['$client'] as object;
  return unwrapPool(pool) !== pool && unwrapPool(pool) === unwrapPool(registered);
}

/** Recognises what `jest.mock()` leaves in place of the class or the pool. Only MySQL's pools have `getConnection()`. */
function isMock(client: unknown): boolean {
  const { constructor, connect, query } = getFields(client);
  if ([client, constructor, connect, query].some((value) => getFields(value)['_isMockFunction'])) return true;
  if (typeof client === 'function') return /Prisma|Mock/.test(client.name);
  return /Pool/.test(String(getFields(constructor)['name'])) && !hasMethods(client, 'getConnection');
}
