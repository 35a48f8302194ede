import { setImmediate } from 'node:timers/promises';
import { LockOptionsError, LockUsageError } from '../../core/contract/errors.js';
import { markCallUntraceable } from '../../core/call/unawaited-join.js';
import { warnAfterCommit } from '../transaction/transaction.errors.js';
import { isPostgresJs3, warnAboutVersion } from './client.versions.js';
import { watchDrizzle, watchKnex, watchKysely, watchPrisma, watchSequelize } from './orm.watchers.js';
import { ignoreConnectionErrors } from './pools/pool.client.js';
import { sendUntilRun } from './prisma/prisma.batches.js';
import { WATCH } from '../transaction/statement.monitor.js';
import { asClient, directlyQueried, hasMethods, type Methods } from '../transaction/transaction-client.js';
import type { TransactionClient, TransactionOf, WithMethods } from '../transaction/transaction-client.js';

/**
 * By default, Prisma ends a transaction after 5 s and waits 2 s for a connection. The lease and the server's timeouts
 * limit a fenced transaction instead. A larger `timeout` would overflow Prisma's timer and expire immediately.
 */
export const PRISMA_OPTIONS = { timeout: 2 ** 31 - 1, maxWait: 30_000 };

/** Connects fenced transactions to a `PrismaClient`. They ignore its `timeout` and `maxWait` options. */
export function prismaTransactions<Client extends WithMethods<'$transaction' | '$queryRawUnsafe'>>(
  prisma: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient<'$transaction' | '$queryRawUnsafe'>(prisma, 'a PrismaClient', '$queryRawUnsafe');
  const transaction = (work: unknown) => client.$transaction(work, PRISMA_OPTIONS);
  directlyQueried.add(transaction);
  return {
    client,
    transaction,
    query: queryPrisma,
    ...{ [WATCH]: watchPrisma },
  };
}

/** Each statement gets a tick of its own, because an invalid query that was not awaited would fail their whole batch. */
function queryPrisma(tx: unknown, sql: string): Promise<unknown> {
  return sendUntilRun(async () => {
    await setImmediate();
    return await (tx as Methods<'$queryRawUnsafe'>).$queryRawUnsafe(sql);
  });
}

/** Connects fenced transactions to a Drizzle database that uses a pool. */
export function drizzleTransactions<Client extends WithMethods<'transaction' | 'execute'>>(
  db: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient(db, 'a Drizzle database for PostgreSQL, MySQL or MariaDB', 'transaction', 'execute');
  const { $client } = db as { $client?: unknown };
  // Of pg's and mysql2's objects, only a single connection has these methods.
  if (hasMethods($client, 'escapeLiteral') || hasMethods($client, 'beginTransaction'))
    throw new LockOptionsError('transactions', 'needs a pool. On a single connection, transactions would mix.');
  if (isPostgresJs3($client))
    throw new LockOptionsError('transactions', 'needs version 4 of the package `postgres`. Upgrade it, or use `pg`.');
  ignoreConnectionErrors($client);
  return {
    client,
    transaction: (work) => client.transaction(work),
    query: (tx, sql) => (tx as Methods<'execute'>).execute(sql),
    ...{ [WATCH]: watchDrizzle },
  };
}

/**
 * Connects fenced transactions to Kysely.
 *
 * @param pool The pool of its dialect, or the `sql` of `postgres`. A `pg` pool gets a listener, without which a server
 * timeout ends the process.
 */
export function kyselyTransactions<Client extends WithMethods<'transaction' | 'executeQuery'>>(
  db: Client,
  pool: object,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient<'transaction' | 'executeQuery', Methods<'execute'>>(db, 'a Kysely instance', 'executeQuery');
  if (Object(pool) !== pool) throw new LockOptionsError('transactions', "needs Kysely's pool as the second argument.");
  warnAboutVersion(pool);
  ignoreConnectionErrors(pool);
  return {
    client,
    transaction: (work) => client.transaction().execute(work),
    query(tx, sql) {
      const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
      return (tx as Methods<'executeQuery'>).executeQuery({ sql, parameters: [], query, queryId: { queryId: sql } });
    },
    ...{ [WATCH]: watchKysely },
  };
}

/** Connects fenced transactions to Knex. */
export function knexTransactions<Client extends WithMethods<'transaction' | 'raw'>>(
  knex: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient(knex, 'a Knex instance', 'transaction', 'raw');
  return {
    client,
    transaction: (work) => client.transaction(work),
    query(tx, sql) {
      // Knex reports the end of a transaction through callbacks, so awaited nested calls would look unawaited.
      markCallUntraceable();
      return (tx as Methods<'raw'>).raw(sql);
    },
    ...{ [WATCH]: watchKnex },
  };
}

/** Connects fenced transactions to Sequelize. */
export function sequelizeTransactions<Client extends WithMethods<'transaction' | 'query'>>(
  sequelize: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient(sequelize, 'a Sequelize instance', 'transaction', 'query', 'getDialect');
  return {
    client,
    transaction: (work) =>
      hasMethods(sequelize, 'startUnmanagedTransaction')
        ? refuseSequelize7()
        : client.transaction((tx: { afterCommit(hook: (tx: unknown) => unknown): void }) => {
            // A hook that throws would fail a call that has committed.
            const add = tx.afterCommit.bind(tx);
            tx.afterCommit = (hook) => add(() => Promise.resolve(tx).then(hook.bind(tx)).catch(warnAfterCommit));
            return work(tx as TransactionOf<Client>);
          }),
    // After a deadlock, Sequelize marks the transaction as finished, and would neither query nor release its connection.
    query: (tx, sql) => client.query(sql, { transaction: Object.assign(tx as object, { finished: undefined }) }),
    ...{ [WATCH]: watchSequelize },
  };
}

/** This does not fail the registration, because an application may start without using the client. */
function refuseSequelize7(): Promise<never> {
  const message = 'Sequelize 7 is not supported. Use Sequelize 6, or call guard() in your own transaction.';
  return Promise.reject(new LockUsageError(message));
}
