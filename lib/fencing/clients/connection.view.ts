/*
 * With pg, mysql2 and Drizzle, a transaction is only a pooled connection, which another call takes next. The callback
 * therefore gets a view of the connection, which stops using it when the transaction ends. A late query is refused after
 * a rollback. After a commit, it runs in a transaction of its own, in order with the other late queries of that call.
 */

import { CallSite } from '../../core/diagnostics/call-site.js';
import { needsSession } from '../transaction-control.js';
import { createLateQueryError } from '../transaction.errors.js';
import { warnAtCallSite } from '../warn-at-call-site.js';
import { createView } from '../intercept.js';
import { getSql, type StatementMonitor } from './statement.monitor.js';
import { hasMethods, type Methods, runInTransaction } from './transaction-client.js';

type Method = (...args: unknown[]) => unknown;

/** mysql2's methods that end the transaction. */
const CONTROL = new Set<unknown>(['beginTransaction', 'commit', 'rollback', 'changeUser', 'reset']);
/** These would free the connection while its transaction is open. */
const RELEASE = new Set<unknown>(['release', 'end', Symbol.asyncDispose, Symbol.dispose]);
/** After the transaction, these would disturb the connection's next user. */
const DISRUPT = new Set<unknown>(['destroy', 'close', 'pause']);

interface ViewOptions {
  /** Returns the connection of another transaction of the same client. */
  readonly getConnection: (tx: unknown) => unknown;
  /** Whether the client itself uses the view too, to commit and to release the connection. */
  readonly isSharedWithClient: boolean;
}

/** Returns a view of a pg `PoolClient`, or of a `PoolConnection` of `mysql2/promise`. */
export function createConnectionView(connection: object, monitor: StatementMonitor, options: ViewOptions): object {
  const runLate = createLateRunner(monitor, options);
  let isReleased = false;
  const isCallback = (): boolean => isReleased || !options.isSharedWithClient || monitor.isCallback;

  const send = (name: 'query' | 'execute', method: Method, args: unknown[]): unknown => {
    const refusal = monitor.admit(getSql(args[0]), isCallback());
    if (!refusal) return method(...args);
    return reply(args, (values) => (monitor.isOpen ? Promise.reject(refusal) : runLate(name, values)));
  };
  const release = (method: Method, args: unknown[]): unknown => {
    if (isCallback()) return Promise.resolve();
    isReleased = true;
    return method(...args);
  };
  // mysql2 caches the statement, so `execute` reuses it.
  const prepare = async (method: Method, sql: unknown): Promise<unknown> => {
    const refusal = monitor.admit(getSql(sql), isCallback());
    if (refusal) throw refusal;
    const execute = (values: unknown): unknown => (view as Methods<'execute'>).execute(sql, values);
    return Object.assign((await method(sql)) as object, { execute });
  };

  const view = createView(connection, (name, method) => {
    if (name === 'query' || name === 'execute') return (...args) => send(name, method, args);
    if (name === 'prepare') return (sql) => prepare(method, sql);
    if (CONTROL.has(name)) return () => Promise.reject(monitor.refuse());
    if (RELEASE.has(name)) return (...args) => release(method, args);
    return DISRUPT.has(name) ? (...args) => (monitor.isOpen ? method(...args) : undefined) : undefined;
  });
  monitor.seesAll = true;
  return withCallbackView(view, monitor);
}

/** mysql2 has its callback API, which also streams rows, in the property `connection`. It refuses every late query. */
function withCallbackView(view: object, monitor: StatementMonitor): object {
  const { connection } = view as { connection?: object };
  if (!connection || !hasMethods(connection, 'query', 'promise')) return view;
  const callbackView = createView(connection, (name, method) => {
    if (RELEASE.has(name) || (DISRUPT.has(name) && !monitor.isOpen)) return () => undefined;
    if (name === 'promise') return () => view;
    if (name !== 'query' && name !== 'execute' && name !== 'prepare' && !CONTROL.has(name)) return undefined;
    return (...args) => {
      const refusal = CONTROL.has(name) ? monitor.refuse() : monitor.admit(getSql(args[0]), true);
      if (refusal) throw refusal;
      return method(...args);
    };
  });
  return new Proxy(view, {
    get: (_, name): unknown => (name === 'connection' ? callbackView : Reflect.get(view, name)),
  });
}

function createLateRunner(monitor: StatementMonitor, { getConnection }: ViewOptions) {
  let previous: Promise<unknown> = Promise.resolve();
  return async (name: 'query' | 'execute', args: unknown[]): Promise<unknown> => {
    // A cursor would need the connection for as long as it is read.
    if (hasMethods(args[0], 'submit') || needsSession(getSql(args[0]), monitor.engine)) throw createLateQueryError();
    const [turn, callSite] = [previous, new CallSite()];
    let finish!: () => void;
    previous = new Promise<void>((resolve) => (finish = resolve));
    try {
      await turn;
      if (!(await monitor.outcome)) throw createLateQueryError();
      warnAtCallSite(
        'A query ran after its fenced transaction had committed, so it is not fenced. Add `await` to every query in the transaction callback.',
        callSite,
      );
      return await runInTransaction(monitor.client, (tx) => (getConnection(tx) as Methods<typeof name>)[name](...args));
    } finally {
      finish();
    }
  };
}

/** Reports the outcome of `run` in the way that the arguments of pg's `query()` ask for. */
function reply(args: unknown[], run: (args: unknown[]) => Promise<unknown>): unknown {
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
