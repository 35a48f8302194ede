import type { LockBackend } from '../../../core/contract/backend.js';
import { checkKnown } from '../../../core/contract/check-known.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions } from '../pool/server.js';
import {
  type Server,
  SERVER_SETTINGS,
  serverDialect,
  type ServerEngine,
  type ServerOwnOptions,
} from './server.options.js';
import { SqlBackend } from '../sql.backend.js';
import { type ReadUrl, readServerUrl } from './sql.url.js';

/** Options of a store that its driver itself opens: one of `url` and `pool`, and our own. */
export type ServerSource<Pool> = { readonly url: string } | { readonly pool: Pool };

/** What a driver does for that. */
export interface Opener {
  readonly engine: ServerEngine;
  /** @throws LockOptionsError when it is no pool of the driver */
  readonly wayOf: (pool: unknown) => DriverOptions;
  readonly serverAt: (way: DriverOptions) => Server;
}

/** @throws LockOptionsError naming the option that is missing, unknown or out of bounds */
export function openServer(options: object, { engine, wayOf, serverAt }: Opener): LockBackend {
  checkKnown(options, ['url', 'pool', ...SERVER_SETTINGS, 'onWarning']);
  const { url, pool, ...own } = options as ServerOwnOptions & { readonly url?: unknown; readonly pool?: unknown };
  if ((url === undefined) === (pool === undefined)) {
    throw new LockOptionsError('url', 'or `pool` must be given, and only one of them.');
  }
  const { way, own: said } = pool === undefined ? readUrl(engine, url) : { way: wayOf(pool), own: {} };
  return new SqlBackend(serverDialect(serverAt(way), { ...said, ...own }));
}

function readUrl(engine: ServerEngine, url: unknown): ReadUrl {
  if (typeof url !== 'string') throw new LockOptionsError('url', 'must be a string.');
  const read = readServerUrl(url);
  if (read?.engine === engine) return read;
  throw new LockOptionsError('url', `must begin with ${engine === 'postgres' ? 'postgres:' : 'mysql: or mariadb:'}//.`);
}
