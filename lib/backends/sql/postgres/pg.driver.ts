import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions, OpenPool } from '../pool/server.js';
import type { PgPool } from './postgres.pool.js';

/** The package `pg`. It is handed in, so that nobody needs it for the locks of another store. */
export interface Pg {
  readonly Pool: new (options: object) => object;
}

export function createPgPoolOpener({ Pool }: Pg, way: DriverOptions): OpenPool<PgPool> {
  return (own) => {
    const pool = new Pool({ ...way, ...own }) as PgPool;
    // An idle connection that was cut: the next statement opens another.
    pool.on('error', () => undefined);
    return Promise.resolve(pool);
  };
}

/** How the application's pool reaches its server. */
export function getPgConnectionOptions(given: unknown): DriverOptions {
  const { options, Client } = Object(given) as { options?: DriverOptions; Client?: unknown };
  if (typeof options !== 'object' || typeof Client !== 'function') {
    throw new LockOptionsError('pool', 'must be a Pool of pg.');
  }
  // pg hides the password from who copies or prints the options. The class of connections may be the application's own, too.
  const { password } = options;
  return { ...options, ...(password === undefined ? {} : { password }), Client };
}
