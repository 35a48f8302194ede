import type { LockBackend } from '../../../core/contract/backend.js';
import { assertKnownOptions, parseString } from '../../../core/contract/option-checks.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions } from '../pool/server.js';
import {
  type Server,
  SERVER_SETTINGS,
  createServerDialect,
  mergeUrlOptions,
  type ServerEngine,
  type ServerOwnOptions,
} from './server.options.js';
import { SqlBackend } from '../sql.backend.js';
import { type ParsedServerUrl, parseServerUrl } from './sql.url.js';

/** The database to connect to: either a URL, or a pool of the application whose connection options are copied. */
export type ServerSource<Pool> = { readonly url: string } | { readonly pool: Pool };

/** The driver-specific steps of {@link createServerBackend}. */
export interface DriverAdapter {
  readonly engine: ServerEngine;
  /** @throws LockOptionsError if `pool` is not a pool of this driver */
  readonly getPoolOptions: (pool: unknown) => DriverOptions;
  readonly createServer: (driverOptions: DriverOptions) => Server;
}

/**
 * Creates a PostgreSQL or MySQL backend that uses the driver directly, without TypeORM.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 */
export function createServerBackend(
  options: object,
  { engine, getPoolOptions, createServer }: DriverAdapter,
): LockBackend {
  assertKnownOptions(options, ['url', 'pool', ...SERVER_SETTINGS, 'credentials', 'onWarning']);
  const { url, pool, ...backendOptions } = options as ServerOwnOptions & {
    readonly url?: unknown;
    readonly pool?: unknown;
  };

  if ((url === undefined) === (pool === undefined)) {
    throw new LockOptionsError('url', 'or `pool` is required. Set exactly one of them.');
  }

  const { driverOptions, backendOptions: urlOptions } =
    pool === undefined ? parseUrlForEngine(engine, url) : { driverOptions: getPoolOptions(pool), backendOptions: {} };
  return new SqlBackend(createServerDialect(createServer(driverOptions), mergeUrlOptions(urlOptions, backendOptions)));
}

function parseUrlForEngine(engine: ServerEngine, url: unknown): ParsedServerUrl {
  const parsed = parseServerUrl(parseString('url', url));
  if (parsed?.engine === engine) return parsed;
  throw new LockOptionsError(
    'url',
    `must start with ${engine === 'postgres' ? 'postgres:' : 'mysql:// or mariadb:'}//.`,
  );
}
