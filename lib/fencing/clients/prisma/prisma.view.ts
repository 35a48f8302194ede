// The `tx` that the callback of a fenced transaction gets: a view of Prisma's own, which cannot end that transaction.

import type { WatchedTransaction } from '../../transaction/client/client-adapter.js';
import type { Method } from '../../../core/util/intercept.js';
import { checkInternals } from '../../transaction/client/internals.js';
import type { StatementMonitor } from '../../transaction/statements/statement.monitor.js';
import { getSql } from '../../transaction/statements/transaction-control.js';
import { NestedTransactions } from './nested.transactions.js';
import { watchExtensions } from './prisma.extensions.js';
import { watchRequests } from './prisma.requests.js';

/** The private members that the other files of this folder use. */
const INTERNALS = [
  '_requestHandler.dataloader.request',
  '_originalClient._request',
  '_originalClient._createItxClient',
  '_extensions.isEmpty',
  '_createPrismaPromise',
  '_engine.transaction',
];
const PRISMA_RAW_METHODS = new Set<unknown>(['$queryRaw', '$queryRawUnsafe', '$executeRaw', '$executeRawUnsafe']);

const monitorsByView = new WeakMap<object, StatementMonitor>();

/** Returns the error with which a view refuses this SQL, for a statement that does not go through the view's methods. */
export function refuseControl(tx: unknown, sql: string): Error | undefined {
  return monitorsByView.get(tx as object)?.refuseControl(sql);
}

/** @param client A client, or its `tx`. */
export function checkPrismaInternals(client: object): void {
  const isMock = !INTERNALS.some((path) => Reflect.get(client, path.replace(/\..*/, '')));
  const consequence = 'a query can be skipped or leave the transaction, and a closed connection can stay in use';
  if (!isMock) checkInternals('Prisma', client, INTERNALS, consequence);
}

/** Prisma does not expose its connection. Only raw SQL and nested transactions can end the transaction. */
export function watchPrisma(tx: object, monitor: StatementMonitor): WatchedTransaction {
  checkPrismaInternals(tx);
  watchExtensions(tx);
  const finish = watchRequests(tx, monitor);
  const nested = new NestedTransactions(() => monitor.refuse());
  return { view: createPrismaView(tx, monitor, nested), afterCallback: () => nested.stop(), finish };
}

function createPrismaView(tx: object, monitor: StatementMonitor, nested: NestedTransactions): object {
  const nest = (begin: Method, work: Method, rest: unknown[]): Promise<unknown> =>
    nested.run(
      (callback) => begin(callback, ...rest),
      (inner, nextLevel) => {
        const runWork = (): unknown => work(createPrismaView(inner, monitor, nextLevel));
        return monitor.snapshot ? monitor.snapshot.runInner(runWork) : runWork();
      },
    );
  const view = new Proxy(tx, {
    get(_, name, receiver) {
      const member: unknown = Reflect.get(tx, name, receiver);
      const canEndTransaction = name === '$transaction' || PRISMA_RAW_METHODS.has(name);
      if (typeof member !== 'function' || !canEndTransaction) return member;
      const method: Method = (...args) => Reflect.apply(member, tx, args);

      return (first: unknown, ...rest: unknown[]): unknown => {
        if (typeof first === 'function') return nest(method, first as Method, rest);
        // Prisma would run an array of queries in a separate transaction, on another connection.
        if (name === '$transaction') return nest(method, () => runInOrder(first as Iterable<unknown>), rest);
        const refusal = monitor.refuseControl(getSql(first));
        if (!refusal) return method(first, ...rest);
        const rejected = Promise.reject(refusal);
        rejected.catch(() => undefined); // In such an array, it is awaited only in its turn.
        return rejected;
      };
    },
  });
  monitorsByView.set(view, monitor);
  return view;
}

/** A query of Prisma starts when it is awaited. */
export async function runInOrder(queries: Iterable<unknown>): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const query of queries) results.push(await query);
  return results;
}
