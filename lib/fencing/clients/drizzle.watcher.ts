/*
 * Checks the queries of Drizzle for writes outside a fenced transaction, on a driver that has no watcher of its own, such
 * as PGlite. Every query is a prepared one, which refers to the driver's object for the pool or for its transaction.
 */

import { getCaller } from '../../core/async-context/current-caller.js';
import { addInterceptor, intercept, type Method } from '../../core/util/intercept.js';
import { getFields } from '../check/result-rows.js';
import { checkInternals } from '../transaction/client/internals.js';
import type { Methods } from '../transaction/client/transaction-client.js';
import { IN_FAILED_TRANSACTION, toDoomedQueryError } from '../transaction/statements/doomed-query.js';
import type { StatementMonitor } from '../transaction/statements/statement.monitor.js';
import { checkOutsideWrite, guardSource } from './outside-write.check.js';

interface PreparedQuery {
  readonly client: object;
  readonly queryString: string;
}

type Session = Methods<'prepareQuery', PreparedQuery> & { readonly client: object };

const CONSEQUENCE = 'a write outside the transaction is not refused';

/**
 * Maps the driver's object for the pool, and for each transaction that is not fenced, to the database's session. That
 * session is the "source" by which outside-write.check.ts finds the fenced transaction.
 */
const sources = new WeakMap<object, Session>();

const getSession = (db: unknown): Session => (db as { session: Session }).session;

/** Returns a query of the database, unless it lacks a member that the check needs. */
export function findPreparedQuery(db: object): PreparedQuery | undefined {
  if (!checkInternals('Drizzle', db, ['session.prepareQuery', 'session.transaction'], CONSEQUENCE)) return undefined;
  // This query is never sent. It only leads to the prototype of all prepared queries.
  const query = getSession(db).prepareQuery({ sql: '', params: [] });
  return checkInternals('Drizzle', query, ['client', 'queryString', 'execute'], CONSEQUENCE) ? query : undefined;
}

export function guardQueries(db: object, tx: object, monitor: StatementMonitor, advice: string): void {
  const query = findPreparedQuery(db);
  if (!query) return;
  const session = getSession(db);

  if (!sources.has(session.client)) watchSession(session);
  // `watchSession()` has recorded this transaction like any other. It is the fenced one, so its queries need no check.
  sources.delete(getSession(tx).client);
  intercept(Object.getPrototypeOf(query) as object, 'execute', checkQuery);
  guardSource(monitor, session, advice);
}

function watchSession(session: Session): void {
  sources.set(session.client, session);

  addInterceptor(session, 'transaction', ([work, ...rest]: [Method, ...unknown[]], begin) => {
    const runWatched = (tx: unknown): unknown => {
      sources.set(getSession(tx).client, session);
      return work(tx);
    };

    return begin(runWatched, ...rest);
  });
}

function checkQuery(args: unknown[], execute: Method, self: unknown): unknown {
  // Only the code of a transaction has a caller, so all other queries pass unchecked.
  return getCaller() ? executeChecked(self as PreparedQuery, () => execute(...args)) : execute(...args);
}

async function executeChecked(query: PreparedQuery, execute: () => unknown): Promise<unknown> {
  checkOutsideWrite(sources.get(query.client), undefined, query.queryString);

  try {
    return await execute();
  } catch (error) {
    // Newer versions of Drizzle wrap the driver's error.
    const { code } = getFields(getFields(error)['cause'] ?? error);
    throw code === IN_FAILED_TRANSACTION ? toDoomedQueryError(error) : error;
  }
}
