/*
 * Checks the queries of the driver `postgres` for writes outside a fenced transaction. A tagged template cannot be
 * intercepted, but it returns a query whose `handle()` sends it. Each `sql` object, such as that of a transaction or
 * savepoint, gives its queries a `handler` of its own, and all handlers of a pool have the same `options`.
 */

import { bindSlots } from '../../core/async-context/context-slot.js';
import { getCaller, runWithoutCaller } from '../../core/async-context/current-caller.js';
import { addInterceptor, intercept, type Method } from '../../core/util/intercept.js';
import { checkInternals } from '../transaction/client/internals.js';
import { UnitOfWork } from '../transaction/scope/unit-of-work.js';
import { toQueryError } from '../transaction/statements/doomed-query.js';
import type { StatementMonitor } from '../transaction/statements/statement.monitor.js';
import { tolerateLateQuery } from './late-query.js';
import { checkOutsideWrite, guardSource } from './outside-write.check.js';
import { isPostgresJs, isPostgresJs3 } from './postgres-js.js';

interface Query {
  readonly strings: readonly string[];
  readonly args: readonly unknown[];
  readonly handler: { readonly options: object };
  /** The queries of a batch. */
  readonly parts?: readonly Query[];
  executed: boolean;
  reject(error: unknown): void;
}

const INTERNALS = ['handle', 'handler.options', 'strings', 'executed', 'reject'];
const LATE_QUERY = /The transaction has ended/;

/** The driver itself refuses their queries once the transaction has ended. */
const fencedHandlers = new WeakSet<object>();

/** Returns whether the driver has the members that the check needs. */
export function inspectPostgresJs(sql: unknown): boolean {
  // Version 3 is refused for another reason, and its queries do not show their pool.
  if (typeof sql !== 'function' || !isPostgresJs(sql) || isPostgresJs3(sql)) return false;
  return checkInternals('postgres', createQuery(sql), INTERNALS, 'a write outside the transaction is not refused');
}

/**
 * Does nothing unless both objects come from the driver.
 *
 * @param tx The `sql` object of the fenced transaction.
 */
export function guardPostgresJs(pool: unknown, tx: object, monitor: StatementMonitor, advice: string): void {
  if (!inspectPostgresJs(pool) || typeof tx !== 'function' || !isPostgresJs(tx)) return;
  const query = createQuery(tx);
  markFenced(tx);
  intercept(Object.getPrototypeOf(query) as object, 'handle', checkQuery);
  guardSource(monitor, query.handler.options, advice);
}

/** A query is not sent until it is awaited. */
function createQuery(sql: object): Query {
  return (sql as (strings: TemplateStringsArray) => Query)``;
}

function markFenced(sql: object): void {
  fencedHandlers.add(createQuery(sql).handler);

  const markInner = (work: unknown): unknown => {
    if (typeof work !== 'function') return work;

    return (inner: object, ...rest: unknown[]) => {
      markFenced(inner);
      return (work as Method)(inner, ...rest);
    };
  };

  for (const name of ['savepoint', 'begin']) {
    addInterceptor(sql, name, (args, nest) => {
      // As a tag, the method runs one query in a savepoint.
      if (Array.isArray(args[0])) return nest(markInner((inner: Method) => inner(...args)));
      return nest(...args.map(markInner));
    });
  }
}

function checkQuery(args: unknown[], handle: Method, self: unknown): unknown {
  const query = self as Query;
  if (!getCaller() || query.executed) return handle(...args);

  if (fencedHandlers.has(query.handler)) {
    watchRejection(query);
    return handle(...args);
  }

  try {
    for (const part of query.parts ?? [query]) checkOutsideWrite(query.handler.options, undefined, getText(part));
  } catch (error) {
    query.executed = true;
    query.reject(error);
    return undefined;
  }

  // The query may open a socket, in whose async context the driver later runs the callbacks of other requests.
  return runWithoutCaller(() => handle(...args));
}

function watchRejection(query: Query): void {
  const unit = UnitOfWork.current();
  const toOwnError = bindSlots(toQueryError);

  intercept(query, 'reject', ([error, ...rest], reject) => {
    tolerateLateQuery(unit, error, LATE_QUERY);
    return reject(toOwnError(error), ...rest);
  });
}

/** Includes the text of fragments, without the values. */
function getText(query: Query): string {
  const expand = (value: unknown): string => (value instanceof query.constructor ? getText(value as Query) : ' ');
  return query.strings.map((text, index) => text + expand(query.args[index])).join('');
}
