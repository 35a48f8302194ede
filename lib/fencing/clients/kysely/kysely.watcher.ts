// Checks the queries of Kysely for writes outside a fenced transaction. Each transaction and each plugin has an executor
// of its own, so only their prototype reaches them all. The executors of one instance share its `adapter`.

import { getCaller } from '../../../core/async-context/current-caller.js';
import { addInterceptor, intercept, type Method } from '../../../core/util/intercept.js';
import { checkInternals } from '../../transaction/client/internals.js';
import type { Methods } from '../../transaction/client/transaction-client.js';
import { isFencedConnection, type StatementMonitor } from '../../transaction/statements/statement.monitor.js';
import { watchLateQuery } from '../late-query.js';
import { checkOutsideWrite, guardSource } from '../outside-write.check.js';

interface Executor {
  readonly adapter: object;
}

const LATE_QUERY = /^Transaction is already /;

const watchedConnections = new WeakSet<object>();

/** Returns the executor of the instance, unless it lacks a member that the check needs. */
export function findExecutor(db: unknown): Executor | undefined {
  const consequence = 'a write outside the transaction is not refused';
  if (!checkInternals('Kysely', db, ['getExecutor'], consequence)) return undefined;
  const executor = (db as Methods<'getExecutor', Executor>).getExecutor();
  return checkInternals('Kysely', executor, ['adapter', 'provideConnection'], consequence) ? executor : undefined;
}

export function guardKysely(db: unknown, monitor: StatementMonitor, advice: string): void {
  const executor = findExecutor(db);
  if (!executor || !monitor.seesStatements) return;
  intercept(Object.getPrototypeOf(executor) as object, 'provideConnection', provideWatched);
  guardSource(monitor, executor.adapter, advice);
}

/**
 * Keeps Kysely's refusal of a query after the transaction's end from ending the process (see late-query.ts). The
 * executors of transactions have a class of their own, so this patches another prototype than {@link guardKysely}.
 */
export function watchLateQueries(tx: object): void {
  const executor = (tx as Partial<Methods<'getExecutor', object>>).getExecutor?.();
  if (!executor) return;

  intercept(Object.getPrototypeOf(executor) as object, 'executeQuery', (args, send) =>
    getCaller() ? watchLateQuery(send(...args), LATE_QUERY) : send(...args),
  );
}

function provideWatched(args: unknown[], provide: Method, self: unknown): unknown {
  if (!getCaller()) return provide(...args);
  const use = args[0] as Method;

  const useWatched = (connection: object): unknown => {
    watchConnection((self as Executor).adapter, connection);
    return use(connection);
  };

  return provide(useWatched, ...args.slice(1));
}

function watchConnection(adapter: object, connection: object): void {
  if (watchedConnections.has(connection) || isFencedConnection(connection)) return;
  watchedConnections.add(connection);

  // A throw rejects the query, because Kysely calls both methods inside async functions.
  for (const name of ['executeQuery', 'streamQuery']) {
    addInterceptor(connection, name, (args, send) => {
      checkOutsideWrite(adapter, connection, args[0]);
      return send(...args);
    });
  }
}
