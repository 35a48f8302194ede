// Finds the connection behind each client's transaction. This relies on the clients' internals. If one is missing, the
// monitor does not see the statements, and the server confirms each commit.

import { intercept, type Method } from '../transaction/intercept.js';
import { getSql } from '../transaction/transaction-control.js';
import { createConnectionView } from './pools/connection.view.js';
import { resendSkippedQueries } from './prisma/prisma.batches.js';
import { watchExtensions } from './prisma/prisma.extensions.js';
import type { StatementMonitor, Watch } from '../transaction/statement.monitor.js';
import { hasMethods, type Methods } from '../transaction/transaction-client.js';

const PRISMA_RAW_METHODS = new Set<unknown>(['$queryRaw', '$queryRawUnsafe', '$executeRaw', '$executeRawUnsafe']);

/** Prisma does not expose its connection. Only raw SQL and nested transactions can end the transaction. */
export function watchPrisma(tx: object, monitor: StatementMonitor, nested = monitor.nested): object {
  watchExtensions(tx);
  resendSkippedQueries(tx);
  const nest = (begin: Method, work: Method, options: unknown): Promise<unknown> =>
    nested.run(
      (callback) => begin(callback, options),
      (inner, nextLevel) => work(watchPrisma(inner, monitor, nextLevel)),
    );
  return new Proxy(tx, {
    get(_, name, receiver) {
      const member: unknown = Reflect.get(tx, name, receiver);
      if (typeof member !== 'function' || (name !== '$transaction' && !PRISMA_RAW_METHODS.has(name))) return member;
      const method: Method = (...args) => Reflect.apply(member, tx, args);
      return (first: unknown, ...rest: unknown[]): unknown => {
        if (typeof first === 'function') return nest(method, first as Method, rest[0]);
        // Prisma would run an array of queries in a separate transaction, on another connection.
        if (name === '$transaction') return nest(method, () => runInOrder(first as Iterable<unknown>), rest[0]);
        const refusal = monitor.refuseControl(getSql(first));
        if (!refusal) return method(first, ...rest);
        const rejected = Promise.reject(refusal);
        rejected.catch(() => undefined); // In such an array, it is awaited only in its turn.
        return rejected;
      };
    },
  });
}

/** A query of Prisma starts when it is awaited. */
async function runInOrder(queries: Iterable<unknown>): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const query of queries) results.push(await query);
  return results;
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

interface SequelizeTransaction {
  readonly connection?: unknown;
  readonly savepoints?: SequelizeTransaction[];
  readonly finished?: unknown;
}

export const watchSequelize: Watch = (tx: SequelizeTransaction, monitor) => {
  monitor.watchConnection(tx.connection, 'query', 'execute');
  finishSavepointsWith(tx);
  return tx;
};

/** Sequelize accepts the queries of a savepoint until that savepoint has finished, even if its transaction has. */
function finishSavepointsWith(parent: SequelizeTransaction): void {
  if (!parent.savepoints) return;
  intercept(parent.savepoints, 'push', (args, push) => {
    const savepoint = args[0] as SequelizeTransaction;
    let own: unknown;
    Object.defineProperty(savepoint, 'finished', {
      get: () => own ?? parent.finished,
      set: (value: unknown) => (own = value),
    });
    finishSavepointsWith(savepoint);
    return push(savepoint);
  });
}
