import type { Db } from 'mongodb';
import { checkDriverVersion } from '../../core/backend/driver-package.js';
import type { LockBackend } from '../../core/contract/backend.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions } from '../../core/contract/option-checks.js';
import { validateCollectionName } from '../../fencing/clients/mongodb/collection-name.js';
import {
  getDb,
  isMongooseConnection,
  type MongodbDatabase,
  type MongooseConnection,
} from '../../fencing/clients/mongodb/database.js';
import { compareAndSwapBackend, type CompareAndSwapOptions } from '../compare-and-swap/index.js';
import { MongodbAdapter } from './mongodb.adapter.js';
import { BACKEND_NAME } from './mongodb.errors.js';
import { borrowClient, type MongodbSource } from './mongodb.source.js';
import { createClient, type MongoClientClass } from './mongodb.url.js';
import { OwnClient } from './own-client.js';

/** In older versions, `findOneAndUpdate` and `withTransaction` have other results. */
const MINIMUM_DRIVER = '6.0.0';

/** A `MongoClient` from any copy of the `mongodb` driver. */
export interface MongodbClient {
  /** Returns the named database, or the default database of the client's URL. */
  db(name?: string): MongodbDatabase;
}

/** Options of `mongodb()`. Set exactly one of `url`, `client` and `connection`. */
export interface MongodbLockOptions extends CompareAndSwapOptions {
  /**
   * A `mongodb://` or `mongodb+srv://` connection string. The backend opens and closes a client of its own.
   *
   * Unless the URL sets them, the server selection timeout is 0.75 × `operationTimeout`, and the connect, socket and
   * wait queue timeouts are 2.5 × `operationTimeout`. The connections keep the process alive until the application
   * closes.
   */
  readonly url?: string | undefined;
  /** The application's `MongoClient`. Locks share its connection pool. The backend never closes it. */
  readonly client?: MongodbClient | undefined;
  /** The application's Mongoose connection. Locks share its connection pool. The backend never closes it. */
  readonly connection?: MongooseConnection | undefined;
  /** The database of the lock collection. Defaults to the database of the URL, the client or the connection. */
  readonly database?: string | undefined;
  /** The name of the lock collection. Defaults to `nestjs_locked`. */
  readonly collection?: string | undefined;
}

/** Takes the driver as an argument, so that bundlers do not require it from applications that use other backends. */
export function openMongodb(options: MongodbLockOptions, Client: MongoClientClass): LockBackend {
  assertKnownOptions(options, ['url', 'client', 'connection', 'database', 'collection', 'idleTtl', 'maxPollInterval']);
  const { idleTtl, maxPollInterval } = options;
  return compareAndSwapBackend(new MongodbAdapter(createSource(options, Client)), { idleTtl, maxPollInterval });
}

export function createSource(options: MongodbLockOptions, Client: MongoClientClass): MongodbSource {
  const { url, client, connection } = options;

  if ([url, client, connection].filter((value) => value !== undefined).length !== 1) {
    throw new LockOptionsError('url', 'or `client` or `connection` is required. Set exactly one of them.');
  }

  const database = validateDatabaseName(options.database);
  const collection = validateCollectionName(options.collection ?? 'nestjs_locked');
  checkDriverVersion('mongodb', { minimum: MINIMUM_DRIVER }, BACKEND_NAME);

  if (connection !== undefined) {
    if (!isMongooseConnection(connection)) {
      throw new LockOptionsError('connection', 'must be a Mongoose connection. Pass a MongoClient as `client`.');
    }

    const selectDb = (db: Db): Db => (database === undefined ? db : db.client.db(database));
    return borrowClient(async () => selectDb(await getDb(connection)), collection);
  }

  if (client !== undefined) {
    if (typeof (Object(client) as Partial<MongodbClient>).db !== 'function') {
      throw new LockOptionsError('client', 'must be a MongoClient. Pass a Mongoose connection as `connection`.');
    }

    return borrowClient(() => client.db(database) as Db, collection);
  }

  // Reports an invalid URL now. A client that never connects holds no resources.
  createClient(Client, url);
  return new OwnClient((timeoutMs) => createClient(Client, url, timeoutMs), database, collection);
}

function validateDatabaseName(name: unknown): string | undefined {
  if (name === undefined || (typeof name === 'string' && /^[^/\\. "$\0]{1,63}$/.test(name))) return name;
  throw new LockOptionsError('database', 'must have 1 to 63 characters, without spaces or any of / \\ . " $');
}
