import type { LockBackend } from '../../../core/contract/backend.js';
import { assertKnownOptions } from '../../../core/contract/known-options.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions } from '../pool/server.js';
import {
  type Server,
  SERVER_SETTINGS,
  createServerDialect,
  type ServerEngine,
  type ServerOwnOptions,
} from './server.options.js';
import { SqlBackend } from '../sql.backend.js';
import { type ParsedServerUrl, parseServerUrl } from './sql.url.js';

/** Options of a store that its driver itself opens: one of `url` and `pool`, and our own. */
export type ServerSource<Pool> = { readonly url: string } | { readonly pool: Pool };

/** What a driver does for that. */
export interface DriverAdapter {
  readonly engine: ServerEngine;
  /** @throws LockOptionsError when it is no pool of the driver */
  readonly getPoolOptions: (pool: unknown) => DriverOptions;
  readonly createServer: (way: DriverOptions) => Server;
}

/** @throws LockOptionsError naming the option that is missing, unknown or out of bounds */
export function createServerBackend(
  options: object,
  { engine, getPoolOptions: wayOf, createServer: serverAt }: DriverAdapter,
): LockBackend {
  assertKnownOptions(options, ['url', 'pool', ...SERVER_SETTINGS, 'onWarning']);
  const { url, pool, ...own } = options as ServerOwnOptions & { readonly url?: unknown; readonly pool?: unknown };
  if ((url === undefined) === (pool === undefined)) {
    throw new LockOptionsError('url', 'or `pool` must be given, and only one of them.');
  }
  const { driverOptions: way, backendOptions: said } =
    pool === undefined ? readUrl(engine, url) : { driverOptions: wayOf(pool), backendOptions: {} };
  return new SqlBackend(createServerDialect(serverAt(way), { ...said, ...own }));
}

function readUrl(engine: ServerEngine, url: unknown): ParsedServerUrl {
  if (typeof url !== 'string') throw new LockOptionsError('url', 'must be a string.');
  const read = parseServerUrl(url);
  if (read?.engine === engine) return read;
  throw new LockOptionsError('url', `must begin with ${engine === 'postgres' ? 'postgres:' : 'mysql: or mariadb:'}//.`);
}
