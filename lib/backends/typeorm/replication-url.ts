import { unescape } from 'node:querystring';
import type { OnWarning } from '../../core/backend/backend-warnings.js';
import type { ServerOptions } from './server.pools.js';

interface Address {
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly database?: string | undefined;
}

/**
 * Warns if the locks may be in another database than the application's data. With `replication`, TypeORM ignores the
 * top-level `url`, but the lock pool uses it, unless the master has its own. Switching to the master would give a key
 * two holders during an upgrade, because the old processes would still lock at `url`.
 */
export function warnIfUrlIsNotMaster({ type, url, replication }: ServerOptions, onWarning: OnWarning): void {
  const master = replication?.master;
  if (!url || !master || 'url' in master) return;
  const defaultPort = type === 'postgres' ? 5432 : 3306;
  const address = readAddress(url);
  if (address && normalize(address, defaultPort) === normalize(master, defaultPort)) return;
  onWarning(
    'sql-replication-url',
    'The locks are kept at the top-level `url` of the DataSource, which TypeORM ignores because of `replication`. ' +
      'It does not seem to name the same database as `replication.master`. Remove `url` to keep the locks on the ' +
      'master. That moves the locks, so stop the old processes first.',
  );
}

/** Returns `undefined` if only the driver can read the URL, as with some forms for a Unix socket. */
function readAddress(url: string): Address | undefined {
  if (!URL.canParse(url)) return undefined;
  const { hostname, port, pathname } = new URL(url);
  return { host: unescape(hostname).replace(/^\[|\]$/g, ''), port, database: unescape(pathname.slice(1)) };
}

function normalize({ host, port, database }: Address, defaultPort: number): string {
  return JSON.stringify([(host || 'localhost').toLowerCase(), Number(port) || defaultPort, database ?? '']);
}
