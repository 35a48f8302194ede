// Finds the connection behind each client's transaction, and reports its statements to the monitor. These rely on the
// clients' internals. If one is missing, the monitor does not see all statements, and the server confirms each commit.

import { createConnectionView } from './connection.view.js';
import { getSql, type StatementMonitor, type Watch } from './statement.monitor.js';
import { hasMethods, type Methods } from './transaction-client.js';

type Method = (...args: unknown[]) => unknown;

const PRISMA_RAW_METHODS = new Set<unknown>(['$queryRaw', '$queryRawUnsafe', '$executeRaw', '$executeRawUnsafe']);

/** Prisma does not expose its connection. Only raw SQL can end the transaction, so only that is watched. */
export const watchPrisma: Watch = (tx, monitor) =>
  new Proxy(tx, {
    get(_, name, receiver) {
      const member: unknown = Reflect.get(tx, name, receiver);
      if (!PRISMA_RAW_METHODS.has(name) || typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        const refusal = monitor.admit(getSql(args[0]), true);
        return refusal ? Promise.reject(refusal) : Reflect.apply(member, tx, args);
      };
    },
  });

const getSession = (tx: unknown) => Object((tx as { session?: unknown }).session) as { client?: object };

export const watchDrizzle: Watch = (tx, monitor) => {
  const session = getSession(tx);
  const { client } = session;
  if (client && hasMethods(client, 'query', 'release')) {
    const getConnection = (other: unknown): unknown => getSession(other).client;
    session.client = createConnectionView(client, monitor, { getConnection, isSharedWithClient: true });
  } else if (client && hasMethods(client, 'unsafe', 'savepoint')) {
    watchPostgresJs(client, monitor);
  }
  return tx;
};

/** Each savepoint has an `sql` object of its own. */
function watchPostgresJs(sql: object, monitor: StatementMonitor): void {
  const { savepoint } = sql as { savepoint: Method };
  const watchSavepoint = (work: Method): unknown =>
    savepoint((inner: object) => {
      watchPostgresJs(inner, monitor);
      return work(inner);
    });
  Object.assign(sql, { savepoint: watchSavepoint });
  watchConnection(sql, monitor, 'unsafe');
}

export const watchKysely: Watch = async (tx, monitor) => {
  const executor = (tx as Partial<Methods<'getExecutor', Methods<'provideConnection'>>>).getExecutor?.();
  const connection = await executor?.provideConnection((provided: unknown) => Promise.resolve(provided));
  watchConnection(connection, monitor, 'executeQuery', 'streamQuery');
  return tx;
};

export const watchKnex: Watch = async (tx, monitor) => {
  const { client } = tx as { client?: Methods<'acquireConnection'> & { transacting?: boolean } };
  monitor.refuseManualEnd(tx);
  // The client of a transaction returns that transaction's connection, without taking one from the pool.
  if (client?.transacting) watchConnection(await client.acquireConnection(), monitor, 'query', 'execute');
  return tx;
};

export const watchSequelize: Watch = (tx, monitor) => {
  monitor.refuseManualEnd(tx);
  watchConnection((tx as { connection?: unknown }).connection, monitor, 'query', 'execute');
  return tx;
};

function watchConnection(connection: unknown, monitor: StatementMonitor, query: string, ...others: string[]): void {
  if (!hasMethods(connection, query)) return;
  monitor.watchMethods(connection as object, query, ...others);
  monitor.seesAll = true;
}
