import { warnAfterCommit } from '../transaction.errors.js';
import { createView } from '../intercept.js';
import { watchKnex, watchKysely } from './orm.watchers.js';
import { type StatementMonitor, WATCH, type Watch } from './statement.monitor.js';
import { asClient, hasMethods, type Methods } from './transaction-client.js';
import type { TransactionClient, TransactionOf, WithMethods } from './transaction-client.js';

/** A transaction or savepoint. It comes from Knex in MikroORM 6, and from Kysely in 7. */
interface Context {
  isCompleted?(): boolean;
  readonly isCommitted?: boolean;
  readonly isRolledBack?: boolean;
  readonly parentTransaction?: Context;
}

type Manager = Methods<'getTransactionContext', Context | undefined> &
  Methods<'begin' | 'getConnection' | 'fork' | 'getEventManager', object>;

/** Connects fenced transactions to the `EntityManager` of MikroORM. Each starts with an empty identity map. */
export function mikroOrmTransactions<Client extends WithMethods<'transactional'>>(
  em: Client,
): TransactionClient<TransactionOf<Client>> {
  const expected = 'the EntityManager of an SQL driver of MikroORM';
  const client = asClient<'fork' | 'execute', Methods<'transactional'>>(em, expected, 'fork', 'execute');
  return {
    client,
    // Without the fork, an entity that was loaded before the lock would be returned with its old values.
    transaction: (work) => client.fork().transactional(work),
    query: (tx, sql) => (tx as Methods<'execute'>).execute(sql),
    flush: (tx) => (tx as Methods<'flush'>).flush(),
    isInTransaction: (except) => isInMikroOrmTransaction(em) && getRoot(em) !== getRoot(except),
    ...{ [WATCH]: watchMikroOrm },
  };
}

export function isInMikroOrmTransaction(em: unknown): boolean {
  const context = (em as Manager).getTransactionContext();
  // Tasks that a transaction did not await keep its context.
  return context ? ![context.isCompleted?.(), context.isCommitted, context.isRolledBack].includes(true) : false;
}

/** Returns the manager's transaction, also if the manager is in a savepoint. */
function getRoot(em: unknown): Context | undefined {
  let context = (em as Partial<Manager> | undefined)?.getTransactionContext?.();
  while (context?.parentTransaction) context = context.parentTransaction;
  return context;
}

const watchMikroOrm: Watch = async (tx, monitor) => {
  const root = getRoot(tx);
  if (!root) return tx;
  monitor.refuseManualEnd(root);
  await (hasMethods(root, 'getExecutor') ? watchKysely : watchKnex)(root, monitor);
  refuseManualControl(tx as Manager, root, monitor);
  // A hook that throws would fail a call that has committed. The transaction has its own copy of the event manager.
  const events = (tx as Manager).getEventManager() as Methods<'dispatchEvent', unknown>;
  const dispatch = events.dispatchEvent.bind(events);
  events.dispatchEvent = (event, ...args) =>
    event === 'afterTransactionCommit'
      ? (async () => await dispatch(event, ...args))().catch(warnAfterCommit)
      : dispatch(event, ...args);
  return tx;
};

/**
 * `begin()` would move the manager to a second transaction, and `commit()` and `rollback()` would leave it without one.
 * The injected manager runs them on the connection object of the current one, which is `em` or a fork for a savepoint.
 */
function refuseManualControl(em: Manager, root: Context, monitor: StatementMonitor): object {
  const [begin, getConnection, fork] = [em.begin.bind(em), em.getConnection.bind(em), em.fork.bind(em)];
  const refuse = () => Promise.reject(monitor.refuse());
  // A fork without a transaction may begin and end a savepoint manually.
  let hasBegun = false;
  em.begin = (...args) => {
    hasBegun ||= em.getTransactionContext() === undefined;
    return begin(...args);
  };
  // Once the transaction has ended, `begin()` may start a new one. The other two would let later writes commit unfenced.
  const isRefused = (name: unknown): boolean =>
    name === 'begin' ? isInMikroOrmTransaction(em) : name === 'commit' || name === 'rollback';
  em.getConnection = (...args) =>
    !hasBegun && getRoot(em) === root
      ? createView(getConnection(...args), (name) => (isRefused(name) ? refuse : undefined))
      : getConnection(...args);
  em.fork = (...args) => refuseManualControl(fork(...args) as Manager, root, monitor);
  return em;
}
