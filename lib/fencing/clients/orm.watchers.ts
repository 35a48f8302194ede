// Finds the connection behind each client's transaction. This relies on the clients' internals. If one is missing, the
// monitor does not see the statements, and the server confirms each commit.

import type { Method } from '../intercept.js';
import { getSql } from '../transaction-control.js';
import { createConnectionView } from './connection.view.js';
import type { StatementMonitor, Watch } from './statement.monitor.js';
import { hasMethods, type Methods } from './transaction-client.js';

const PRISMA_RAW_METHODS = new Set<unknown>(['$queryRaw', '$queryRawUnsafe', '$executeRaw', '$executeRawUnsafe']);

/** Prisma does not expose its connection. Only raw SQL can end the transaction, so the view checks only that. */
export function watchPrisma(tx: object, monitor: StatementMonitor): object {
  const watchNested =
    (work: Method): Method =>
    (inner) =>
      work(watchPrisma(inner as object, monitor));
  return new Proxy(tx, {
    get(_, name, receiver) {
      const member: unknown = Reflect.get(tx, name, receiver);
      if (typeof member !== 'function' || (name !== '$transaction' && !PRISMA_RAW_METHODS.has(name))) return member;
      return (first: unknown, ...rest: unknown[]): unknown => {
        const refusal = name !== '$transaction' && monitor.refuseControl(getSql(first));
        if (refusal) return Promise.reject(refusal);
        return Reflect.apply(member, tx, [typeof first === 'function' ? watchNested(first as Method) : first, ...rest]);
      };
    },
  });
}

const getSession = (tx: unknown) => Object((tx as { session?: unknown }).session) as { client?: object };

export const watchDrizzle: Watch = (tx, monitor) => {
  const session = getSession(tx);
  const { client } = session;
  // If a test has registered an open transaction, this is a savepoint in that transaction's session.
  if (!client || (tx as { nestedIndex?: unknown }).nestedIndex) return tx;
  if (hasMethods(client, 'query', 'release')) {
    const getConnection = (other: unknown): unknown => getSession(other).client;
    session.client = createConnectionView(client, monitor, { getConnection, isSharedWithClient: true });
  } else if (hasMethods(client, 'unsafe', 'savepoint')) {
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
  monitor.watchConnection(sql, 'unsafe');
}

export const watchKysely: Watch = async (tx, monitor) => {
  const executor = (tx as Partial<Methods<'getExecutor', Methods<'provideConnection'>>>).getExecutor?.();
  const connection = await executor?.provideConnection((provided: unknown) => Promise.resolve(provided));
  monitor.watchConnection(connection, 'executeQuery', 'streamQuery');
  return tx;
};

export const watchKnex: Watch = async (tx, monitor) => {
  const { client } = tx as { client?: Methods<'acquireConnection'> & { transacting?: boolean } };
  // The client of a transaction returns that transaction's connection, without taking one from the pool.
  if (client?.transacting) monitor.watchConnection(await client.acquireConnection(), 'query', 'execute');
  return tx;
};

export const watchSequelize: Watch = (tx, monitor) => {
  monitor.watchConnection((tx as { connection?: unknown }).connection, 'query', 'execute');
  return tx;
};
