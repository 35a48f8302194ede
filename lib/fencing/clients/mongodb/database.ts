import type { Db } from 'mongodb';
import { LockBackendError, LockUsageError } from '../../../core/contract/errors.js';

// Mongoose is not a peer dependency, and it may bring its own copy of the driver. The public types therefore describe
// only the members that this package uses, so that they fit every copy.

/** A `ClientSession` of the `mongodb` driver or of Mongoose. */
export interface MongodbSession {
  /** Whether the session has an open transaction. */
  inTransaction(): boolean;
}

/** A `Db` of the `mongodb` driver, as returned by `client.db()`. */
export interface MongodbDatabase {
  /** The name of the database. */
  readonly databaseName: string;
  /** Returns a collection of the database. */
  collection(name: string): unknown;
}

/** A Mongoose `Connection`, as injected by `@InjectConnection()`. */
export interface MongooseConnection<Session = MongodbSession> {
  /** The driver's database. `undefined` until the connection has opened. */
  readonly db: MongodbDatabase | undefined;
  /** Resolves when the connection is open. */
  asPromise(): Promise<unknown>;
  /** Runs `work` in a transaction. */
  transaction(work: (session: Session) => Promise<unknown>): Promise<unknown>;
}

export function isMongooseConnection(value: unknown): value is MongooseConnection {
  return typeof (Object(value) as Partial<MongooseConnection>).asPromise === 'function';
}

/**
 * Returns the driver's `Db`. Its collections bypass Mongoose's casting, middleware and implicit sessions.
 *
 * @throws LockUsageError if `source` is neither a `Db` nor a Mongoose connection
 * @throws LockBackendError if the Mongoose connection has not been opened
 */
export async function getDb(source: MongodbDatabase | MongooseConnection): Promise<Db> {
  if (!isMongooseConnection(source)) {
    if (typeof (Object(source) as Partial<MongodbDatabase>).databaseName === 'string') return source as Db;
    throw new LockUsageError('Expected a MongoDB database. Pass `client.db()` or a Mongoose connection.');
  }

  if (!source.db) await source.asPromise();
  if (source.db) return source.db as Db;
  throw new LockBackendError('The Mongoose connection is not open. Open it before you use it for locks or fencing.', {
    outcome: 'not-applied',
    transient: true,
  });
}
