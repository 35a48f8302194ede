import type { ConnectionOptions } from 'node:tls';
import type { Client } from 'cassandra-driver';
import { checkDriverVersion } from '../../core/backend/driver-package.js';
import type { LockBackend } from '../../core/contract/backend.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions, parseBoolean, parseChoice, parseString } from '../../core/contract/option-checks.js';
import { compareAndSwapBackend, type CompareAndSwapOptions } from '../compare-and-swap/index.js';
import { CassandraAdapter } from './cassandra.adapter.js';
import { borrowClient, type Connection, type Driver, OwnClient } from './cassandra.connection.js';
import { buildStatements } from './cassandra.statements.js';
import { parseCassandraUrl } from './cassandra.url.js';
import { convertBooleanText } from '../../core/contract/option-text.js';

/** Options for `cassandra()`. Set either `url` or `client`. The other options override the values in the URL. */
export interface CassandraLockOptions extends CompareAndSwapOptions {
  /**
   * The cluster's URL: `cassandra://user:password@host:9042,host:9042/keyspace?localDataCenter=dc1`. Percent-encode the
   * user name and password. `table`, `createTable`, `serialConsistency`, `localDataCenter` and `tls` can be query
   * parameters.
   *
   * All nodes must use the same port, by default 9042.
   */
  readonly url?: string | undefined;
  /**
   * The application's client, which does not need to be connected. The backend never closes it, and ignores its default
   * consistency levels and its retry policy.
   *
   * Shut the client down after the application, and check its reconnection policy: the default waits from 1 s to 10
   * minutes.
   */
  readonly client?: Client | undefined;
  /** The keyspace of the lock table, which must exist. Case-sensitive. Default: the keyspace of the URL or client. */
  readonly keyspace?: string | undefined;
  /** The name of the lock table. Case-sensitive. Default: `nestjs_locked`. */
  readonly table?: string | undefined;
  /**
   * Creates the table if it is missing, which requires the CREATE permission on the keyspace. Default: `false`, so
   * create it with the statement from `lockTableCql()`.
   *
   * Processes can create the table concurrently. Without this option, the startup waits up to 10 s for a missing
   * keyspace or table. A rejected login, or a missing permission or column, fails the startup.
   */
  readonly createTable?: boolean | undefined;
  /**
   * With `'SERIAL'` (the default), a majority of all replicas agrees on each grant. `'LOCAL_SERIAL'` only asks the
   * replicas in one data centre, so **processes that use different data centres can hold a lock at the same time**.
   * Tokens from different data centres have no reliable order, so fencing does not help. With `'LOCAL_SERIAL'`:
   *
   * - Set the same `localDataCenter` in all processes. With your own client, check that its load-balancing policy never
   *   falls back to another data centre.
   * - To move to another data centre, stop all processes, wait until the longest lease has expired, and repair the table.
   * - For locks that are meant to be separate per data centre, use a separate keyspace in each.
   */
  readonly serialConsistency?: 'SERIAL' | 'LOCAL_SERIAL' | undefined;
  /**
   * With `url` only: the data centre whose nodes receive the requests. Required for `'LOCAL_SERIAL'`. By default, the
   * requests go to the nodes of all data centres.
   */
  readonly localDataCenter?: string | undefined;
  /**
   * With `url` only: `true` or the options of `tls.connect()` encrypt the connections. Certificates are verified
   * against the IP address of each node. Default: `false`.
   */
  readonly tls?: boolean | ConnectionOptions | undefined;
}

const URL_ONLY_OPTIONS = ['localDataCenter', 'tls'] as const;
const OPTIONS = [
  'url',
  'client',
  'keyspace',
  'table',
  'createTable',
  'serialConsistency',
  ...URL_ONLY_OPTIONS,
  'idleTtl',
  'maxPollInterval',
];

/** A connection, and the options with the defaults of its URL or client. */
type Source = [connection: Connection, options: CassandraLockOptions];

/** Implements `cassandra()` for an already loaded driver. */
export function openCassandra(options: CassandraLockOptions, driver: Driver): LockBackend {
  const adapter = createCassandraAdapter(options, driver);
  return compareAndSwapBackend(adapter, { idleTtl: options.idleTtl, maxPollInterval: options.maxPollInterval });
}

/** @throws LockOptionsError if an option is missing, unknown or invalid */
export function createCassandraAdapter(given: CassandraLockOptions, driver: Driver): CassandraAdapter {
  checkDriverVersion('cassandra-driver', { minimum: '4.7.2' }, 'cassandra');
  assertKnownOptions(given, OPTIONS);

  if ((given.url === undefined) === (given.client === undefined)) {
    throw new LockOptionsError('url', 'or `client` is required. Set exactly one of them.');
  }

  const [connection, options] = given.client === undefined ? fromUrl(given, driver) : fromClient(given.client, given);
  const { keyspace, table, serialConsistency = 'SERIAL' } = options;

  if (keyspace === undefined) {
    throw new LockOptionsError('keyspace', "is required. Set it here, in the URL's path, or on the client.");
  }

  const createTable = parseBoolean('createTable', options.createTable ?? false);
  const isLocal = parseChoice('serialConsistency', serialConsistency, ['SERIAL', 'LOCAL_SERIAL']) === 'LOCAL_SERIAL';
  const statements = buildStatements(keyspace, table);
  return new CassandraAdapter(driver, connection, { statements, createTable, isLocal });
}

function fromUrl(given: CassandraLockOptions, driver: Driver): Source {
  const target = parseCassandraUrl(parseString('url', given.url));
  const overrides = Object.entries(given).filter(([, value]) => value !== undefined);
  const options: CassandraLockOptions = { ...target.options, ...Object.fromEntries(overrides) };
  const { localDataCenter, serialConsistency } = options;

  if (localDataCenter !== undefined && (typeof localDataCenter !== 'string' || localDataCenter === '')) {
    throw new LockOptionsError('localDataCenter', 'must be the name of a data centre.');
  }

  if (localDataCenter === undefined && serialConsistency === 'LOCAL_SERIAL') {
    throw new LockOptionsError(
      'localDataCenter',
      'is required for LOCAL_SERIAL, because each data centre could grant the same lock. Use the same one in all processes.',
    );
  }

  return [new OwnClient(driver, { ...target, localDataCenter, tls: parseTls(options.tls) }), options];
}

function parseTls(given: unknown = false): ConnectionOptions | undefined {
  const tls = convertBooleanText(given);
  if (typeof tls === 'boolean') return tls ? {} : undefined;
  if (typeof tls === 'object' && tls !== null) return tls;
  throw new LockOptionsError('tls', 'must be true, false or the options of tls.connect().');
}

function fromClient(client: Client, given: CassandraLockOptions): Source {
  const { connect, execute, keyspace } = Object(client) as { connect?: unknown; execute?: unknown; keyspace?: string };

  if (typeof connect !== 'function' || typeof execute !== 'function') {
    throw new LockOptionsError('client', 'must be a Client of cassandra-driver.');
  }

  const misplaced = URL_ONLY_OPTIONS.find((name) => given[name] !== undefined);
  if (misplaced) throw new LockOptionsError(misplaced, 'only applies to `url`. Configure it on your client instead.');
  return [borrowClient(client), { ...given, keyspace: given.keyspace ?? keyspace }];
}
