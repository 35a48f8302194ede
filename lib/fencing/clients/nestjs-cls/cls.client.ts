import { LockOptionsError } from '../../../core/contract/errors.js';
import { separateTransactions, transactionViews } from './cls.host.js';
import { drizzleTransactions, knexTransactions, PRISMA_OPTIONS, prismaTransactions } from '../orm.clients.js';
import { WATCH, type Watch } from '../../transaction/statement.monitor.js';
import {
  type AnyTransactionClient,
  asClient,
  directlyQueried,
  hasMethods,
  type WithMethods,
} from '../../transaction/transaction-client.js';

/**
 * Connects fenced transactions to the `TransactionHost` of `@nestjs-cls/transactional`. `txHost.tx` and nested
 * `@Transactional()` methods then use the fenced transaction.
 *
 * @param client The client behind the host's adapter, such as `mongooseTransactions(connection)`. Optional for Prisma,
 * Drizzle and Knex.
 * @throws LockOptionsError if `client` is needed but missing
 */
export function clsTransactions<Tx>(
  txHost: WithMethods<'withTransaction' | 'isTransactionActive'> & { readonly tx: Tx },
  client?: AnyTransactionClient,
): AnyTransactionClient<NonNullable<Tx>> {
  const host = asClient(txHost, 'the TransactionHost of @nestjs-cls/transactional', 'withTransaction');
  const base = client ?? detectClient(txHost.tx);
  const defaults = hasMethods(base.client, '$queryRawUnsafe') ? PRISMA_OPTIONS : {};
  separateTransactions(txHost);
  // An event handler inherits its publisher's `tx`, which the default propagation would join.
  const transaction = (work: (tx: NonNullable<Tx>) => Promise<unknown>, options: object = defaults) =>
    host.withTransaction('REQUIRES_NEW', options, () => work(txHost.tx as NonNullable<Tx>));
  if (directlyQueried.has(Reflect.get(base, 'transaction'))) directlyQueried.add(transaction);
  const { [WATCH]: watch } = base as { [WATCH]?: Watch };
  return {
    ...base,
    ...{ txHost }, // LockModule warns if the application has a host that no client uses.
    ...(watch && { [WATCH]: watchForHost(watch) }),
    transaction,
    isInTransaction: (except?: unknown) =>
      (txHost.isTransactionActive() === true && txHost.tx !== except) || base.isInTransaction?.(except) === true,
  };
}

/** Makes `txHost.tx` return the same object as `currentTransaction()`. */
function watchForHost(watch: Watch): Watch {
  return async (tx, monitor) => {
    const view = await watch(tx, monitor);
    transactionViews.set(tx, view);
    return view;
  };
}

/** Outside a transaction, `txHost.tx` is the application's client. */
function detectClient(client: unknown): AnyTransactionClient {
  if (hasMethods(client, '$queryRawUnsafe')) return prismaTransactions(client as never);
  if (hasMethods(client, 'raw', 'transaction')) return knexTransactions(client as never);
  if (hasMethods(client, '$with', 'transaction')) return drizzleTransactions(client as never);
  // If the method fails inside a nested transaction, TypeORM ends only that one, and the pool gets an open transaction.
  if (hasMethods(client, 'getRepository')) {
    const advice = "Use TypeORM's own currentTransaction(), or call guard() in a @Transactional() method.";
    throw new LockOptionsError('transactions', `does not support the TypeORM adapter of a TransactionHost. ${advice}`);
  }
  throw new LockOptionsError(
    'transactions',
    'does not recognise the adapter of this TransactionHost. Pass its client too, as in clsTransactions(txHost, mongooseTransactions(connection)).',
  );
}
