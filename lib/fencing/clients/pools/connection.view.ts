/*
 * With pg, mysql2 and Drizzle, a transaction is only a pooled connection, which another call takes next. The callback
 * therefore gets a view of the connection, which stops using it when the transaction ends. A late query is refused
 * after a rollback. After a commit, `strict` refuses it too. If it is allowed, it runs in a transaction of its own, in
 * order with the other late queries of that call.
 */

import { runWithoutCaller } from '../../../core/async-context/current-caller.js';
import { CallSite } from '../../../core/diagnostics/call-site.js';
import { intercept, type Method } from '../../../core/util/intercept.js';
import { createView } from '../../transaction/client/create-view.js';
import { controlsTransaction, getSql, needsSession } from '../../transaction/statements/transaction-control.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';
import { warnAtCallSite } from '../../check/warn-at-call-site.js';
import { toTaskRefusal } from '../../../core/unhandled-errors/task-refusals.js';
import type { StatementMonitor } from '../../transaction/statements/statement.monitor.js';
import { hasMethods, type Methods, runInTransaction } from '../../transaction/client/transaction-client.js';

type Name = string | symbol;
type Run = (args: unknown[]) => Promise<unknown>;

const SEND = new Set<Name>(['query', 'execute', 'prepare']);
/** mysql2's methods that end the transaction. */
const CONTROL = new Set<Name>(['beginTransaction', 'commit', 'rollback', 'changeUser', 'reset']);
/** These would free the connection while its transaction is open. */
const RELEASE = new Set<Name>(['release', 'end', Symbol.asyncDispose, Symbol.dispose]);
/** After the transaction, these would disturb the connection's next user. */
const DISRUPT = new Set<Name>(['destroy', 'close', 'pause']);

interface ViewOptions {
  /** Returns the connection of another transaction of the same client. */
  readonly getConnection: (tx: unknown) => unknown;
  /** Whether the client itself uses the view too, to end the transaction and to release the connection. */
  readonly isSharedWithClient: boolean;
}

/** Returns a view of a pg `PoolClient`, or of a `PoolConnection` of `mysql2/promise`. */
export function createConnectionView(connection: object, monitor: StatementMonitor, options: ViewOptions): object {
  const runLate = createLateRunner(monitor, options);
  let isReleased = false;
  const isClient = (): boolean => options.isSharedWithClient && !isReleased && !monitor.isCallback;

  /** Returns what to do instead of calling the method, if anything. */
  const divert = (name: Name, [statement]: unknown[]): Run | undefined => {
    const sql = getSql(statement);
    if (isClient() && controlsTransaction(sql, monitor.engine)) return undefined;
    const refusal = CONTROL.has(name) ? monitor.refuse() : monitor.refuseControl(sql);
    if (refusal) return () => Promise.reject(refusal);
    return monitor.isLate ? (args) => runLate(name, args) : undefined;
  };

  const release = (method: Method, args: unknown[]): unknown => {
    if (!isClient()) return Promise.resolve();
    isReleased = true;
    return method(...args);
  };

  const wrap = (target: object, reply: typeof replyAsPg): object => {
    const send = (name: Name, method: Method, args: unknown[]): unknown => {
      const run = divert(name, args);
      if (run) return reply(args, run);
      return name === 'prepare' && target === connection ? prepare(method, args) : method(...args);
    };

    return createView(target, (name, method) => {
      if (SEND.has(name) || CONTROL.has(name)) return (...args) => send(name, method, args);
      if (RELEASE.has(name)) return (...args) => release(method, args);
      if (DISRUPT.has(name)) return (...args) => (monitor.isOpen ? method(...args) : undefined);
      return name === 'promise' ? () => view : undefined;
    });
  };

  // mysql2 caches the statement, so `execute` reuses it.
  const prepare = async (method: Method, args: unknown[]): Promise<unknown> => {
    const [sql] = args;
    const statement = (await method(...args)) as object;
    intercept(statement, 'execute', (values) => (view as Methods<'execute'>).execute(sql, ...values));
    return statement;
  };

  const view = wrap(connection, replyAsPg);
  // mysql2 has its callback API in this property, and sends all statements through it.
  const { connection: core } = connection as { connection?: object };
  const isMysql2 = core !== undefined && hasMethods(core, 'query', 'promise');
  if (isMysql2) Object.assign(view, { connection: wrap(core, replyAsMysql2) });
  monitor.watchConnection(isMysql2 ? core : connection, 'query', 'execute');
  // A pool of the driver `mariadb` passes for one of mysql2, but its batches bypass those methods.
  if (hasMethods(connection, 'batch')) monitor.seesStatements = false;
  return view;
}

function createLateRunner(monitor: StatementMonitor, { getConnection }: ViewOptions) {
  const inTurn = createQueue();

  return async (name: Name, args: unknown[]): Promise<unknown> => {
    // A cursor or a prepared statement would need the connection for as long as it is used.
    if (
      (name !== 'query' && name !== 'execute') ||
      hasMethods(args[0], 'submit') ||
      needsSession(getSql(args[0]), monitor.engine)
    ) {
      throw createLateQueryError();
    }

    const callSite = new CallSite();
    return await inTurn(async () => {
      if (!(await monitor.outcome)) throw createLateQueryError();
      const message =
        'A query ran after its fenced transaction had committed, so it is not fenced. Add `await` to every query in the ' +
        "transaction callback. After the callback, as in afterCommit(), use the application's own client.";
      monitor.strict?.check('fencing-query-after-commit', message, toTaskRefusal);
      warnAtCallSite('fencing-query-after-commit', message, callSite);
      return await runInTransaction(monitor.client, (tx) => (getConnection(tx) as Methods<typeof name>)[name](...args));
    });
  };
}

/** Returns a function that runs tasks one at a time, in order. Unlike a chain of promises, it keeps async stack traces. */
function createQueue() {
  let previous: Promise<unknown> | undefined;
  return async (task: () => unknown): Promise<unknown> => {
    const turn = previous;
    const { promise: ended, resolve: finish } = Promise.withResolvers<void>();
    previous = ended;

    try {
      // An idle connection of pg reads the values during the call.
      if (turn) await turn;
      return await task();
    } finally {
      if (previous === ended) previous = undefined;
      finish();
    }
  };
}

/**
 * Sends the parallel queries of a transaction one at a time, because pg 9 removes its own queue. This queue lies
 * between the monitor and the connection, so COMMIT and ROLLBACK take their turn too.
 */
export function sendInTurn(monitor: StatementMonitor): void {
  const inTurn = createQueue();
  monitor.dispatchWith(([query, ...rest], send) => {
    // pg reads a query's options during the call, so the caller may reuse their object.
    const copy = query?.constructor === Object && !hasMethods(query, 'submit') ? { ...query } : query;
    // Its turn can come after the monitor has ended, when it would look like a write outside the transaction.
    return replyAsPg([copy, ...rest], (args) => inTurn(() => runWithoutCaller(() => send(...args))));
  });
}

/** Reports the outcome of `run` to a cursor, to a callback, or as a promise. */
export function replyAsPg(args: unknown[], run: Run): unknown {
  const [query, ...rest] = args;

  if (hasMethods(query, 'submit', 'handleError')) {
    run(args).catch((error: unknown) => (query as Methods<'handleError', void>).handleError(error));
    return query;
  }

  const { callback: own, ...config } = (typeof query === 'object' ? { ...query } : {}) as { callback?: unknown };
  const callback = [...rest, own].find((value) => typeof value === 'function') as Method | undefined;
  if (!callback) return run(args);
  void run([own ? config : query, ...rest.filter((value) => value !== callback)]).then(
    (result) => callback(null, result),
    (error: unknown) => callback(error),
  );
  return undefined;
}

/** Reports the outcome of `run` to a callback. Without one, the caller expects a stream of rows. */
function replyAsMysql2(args: unknown[], run: Run): unknown {
  const callback = args.at(-1) as Method;
  if (typeof callback !== 'function') throw createLateQueryError();
  void run(args.slice(0, -1)).then(
    (result) => callback(null, ...(result as unknown[])),
    (error: unknown) => callback(error),
  );
  return undefined;
}
