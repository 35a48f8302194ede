import { LockOptionsError, LockUsageError } from '../../../core/contract/errors.js';

/**
 * Connects fenced transactions to a client for PostgreSQL, MySQL or MariaDB. Functions such as `prismaTransactions()`
 * return one. Implement it to use any other client. `Tx` is the object on which the transaction's queries run.
 *
 * With your own implementation, a write on `client` inside a fenced transaction is refused only if `client` and `Tx` are
 * objects of the driver `postgres`. With any other, it is neither fenced nor rolled back.
 */
export interface TransactionClient<Tx = unknown> {
  /** The application's client or pool. `currentTransaction(client)` finds the transaction by this object. */
  readonly client: object;
  /** Runs `work` in a new transaction on a connection of its own. Commits if it resolves, and rolls back otherwise. */
  transaction(work: (tx: Tx) => Promise<unknown>): PromiseLike<unknown>;
  /** Runs a statement without parameters in the transaction. Resolves to `rows`, `{ rows }` or `[rows, fields]`. */
  query(tx: Tx, sql: string): PromiseLike<unknown>;
  /** Sends the writes that the client has deferred. Runs before the lease is checked for the last time. */
  flush?(tx: Tx): PromiseLike<unknown>;
  /** Whether the current async context is inside one of the client's transactions, other than `except`. */
  isInTransaction?(except?: unknown): boolean;
}

/** The result of `mongooseTransactions()`. */
export interface MongooseTransactionClient<Tx = unknown> {
  /** The application's connection. */
  readonly client: WithMethods<'asPromise'>;
  /** Runs `work` in a new transaction, with the driver's transaction options. */
  transaction(work: (session: Tx) => Promise<unknown>, options?: object): Promise<unknown>;
  /** Whether the current async context is inside `connection.transaction()`, with a session other than `except`. */
  isInTransaction(except?: unknown): boolean;
}

/** A value of the `transactions` option of `LockModule`. */
export type AnyTransactionClient<Tx = unknown> = TransactionClient<Tx> | MongooseTransactionClient<Tx>;

/** Options of `fencedTransaction()`. */
export interface FencedTransactionOptions {
  /** The name of the fence table, or of the collection on MongoDB. Defaults to `nestjs_locked_fences`. */
  readonly table?: string | undefined;
  /** The value of `currentTick()` in a job with `once: 'tick'`. Only one transaction per tick can commit. */
  readonly tick?: Date | undefined;
}

/** An object with these methods. The database clients are not peer dependencies, so their types cannot be imported. */
export type WithMethods<Name extends string> = Readonly<Record<Name, (...args: never[]) => unknown>>;

/** The type of the object on which a database client runs the queries of a transaction. */
// prettier-ignore
export type TransactionOf<Client> =
  Client extends { $transaction(work: (tx: infer Tx) => never): unknown } ? Tx // Prisma
  : Client extends WithMethods<'transactional'> ? Client // MikroORM
  : Client extends WithMethods<'selectFrom'> & { transaction(): { execute(work: (tx: infer Tx) => never): unknown } } ? Tx // Kysely
  : Client extends WithMethods<'getDialect'> & { transaction(): Promise<infer Tx> } ? Tx // Sequelize
  : Client extends { transaction(work: (tx: infer Tx) => never): unknown } ? Tx // Drizzle, Knex, Mongoose, TransactionClient
  : Client extends { getConnection(): Promise<infer Tx> } ? Tx // mysql2
  : Client extends { connect(done: (error: never, tx: infer Tx, release: never) => void): void } ? NonNullable<Tx> // pg
  : unknown;

export function hasMethods(value: unknown, ...names: string[]): boolean {
  return names.every((name) => typeof Reflect.get(Object(value) as object, name) === 'function');
}

export function isTransactionClient(value: unknown): value is AnyTransactionClient {
  if (!hasMethods(value, 'transaction')) return false;
  const { client } = value as { client?: unknown };
  return hasMethods(value, 'query') ? Object(client) === client : hasMethods(client, 'asPromise');
}

/** The methods of a client, as the adapters call them. */
export type Methods<Name extends string, Result = Promise<unknown>> = Record<Name, (...args: unknown[]) => Result>;

/** @throws LockOptionsError unless `client` has these methods */
export function asClient<Name extends string, Result = Promise<unknown>>(
  client: unknown,
  expected: string,
  ...methods: Name[]
): Methods<Name, Result> {
  if (hasMethods(client, ...methods)) return client as Methods<Name, Result>;
  throw new LockOptionsError('transactions', `expected ${expected}.`);
}

/** Runs `work` in a transaction of the client, and returns its result only after the client has reported success. */
export async function runInTransaction<Tx, T>(
  client: Pick<TransactionClient<Tx>, 'transaction'>,
  work: (tx: Tx) => Promise<T>,
): Promise<T> {
  let outcome: Promise<T> | undefined;
  try {
    await client.transaction((tx) => (outcome = work(tx)));
  } catch (error) {
    // If ROLLBACK fails, some clients throw that error instead of the one that caused the rollback.
    await outcome;
    throw error;
  }

  if (outcome) return await outcome;
  throw new LockUsageError('The `transaction` method of a TransactionClient must call its callback, and wait for it.');
}
