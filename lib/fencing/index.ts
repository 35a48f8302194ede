/**
 * Fenced transactions for Prisma, Drizzle and other database clients, the fencing check for your own transactions, and
 * the parser for fencing tokens.
 *
 * @packageDocumentation
 */

export type { SqlEngine, SqlEngineName } from '../sql-common/engine.js';
export { clsTransactions } from './clients/cls.client.js';
export { currentTransaction, insideTransaction } from './clients/current-transaction.js';
export { fencedTransaction } from './clients/fenced.transaction.js';
export { mikroOrmTransactions } from './clients/mikro-orm.client.js';
export { mongooseTransactions } from './clients/mongoose.client.js';
export {
  drizzleTransactions,
  knexTransactions,
  kyselyTransactions,
  prismaTransactions,
  sequelizeTransactions,
} from './clients/orm.clients.js';
export { mysql2Transactions, pgTransactions } from './clients/pool.clients.js';
export type {
  AnyTransactionClient,
  FencedTransactionOptions,
  MongooseTransactionClient,
  TransactionClient,
  TransactionOf,
} from './clients/transaction-client.js';
export type { FenceExecutor } from './executor.js';
export { fenceTableDdl } from './fence.ddl.js';
export type { FenceOptions } from './fence.options.js';
export type { Fence } from './to-fencing-tokens.js';
export type { FencingToken } from './fencing-token.js';
export { guard, type GuardOptions } from './guard.js';
export { parseFencingToken } from './parse-fencing-token.js';
export { resetFence } from './reset-fence.js';
