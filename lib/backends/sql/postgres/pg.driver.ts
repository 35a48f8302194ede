import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions, OpenPool } from '../pool/server.js';
import { wrapPasswordFunction } from './password-function.js';
import type { PgPool } from './postgres.pool.js';

/** The `pg` package. It is passed as a parameter, so that users of other backends do not need to install it. */
export interface Pg {
  readonly Pool: new (options: object) => object;
}

export function createPgPoolOpener({ Pool }: Pg, connectionOptions: DriverOptions): OpenPool<PgPool> {
  return (overrides) => {
    const pool = new Pool(wrapPasswordFunction({ ...connectionOptions, ...overrides })) as PgPool;
    // Ignore errors on idle connections. The next statement opens a new connection.
    pool.on('error', () => undefined);
    return Promise.resolve(pool);
  };
}

/** Reads the connection options from the application's pool. */
export function getPgConnectionOptions(appPool: unknown): DriverOptions {
  const { options, Client } = Object(appPool) as { options?: DriverOptions; Client?: unknown };

  if (typeof options !== 'object' || typeof Client !== 'function') {
    throw new LockOptionsError('pool', 'must be a pg Pool. Pass the result of new Pool(), or use `url` instead.');
  }

  // pg makes `password` non-enumerable, so a spread omits it. `Client` is copied because the application may use a
  // custom class.
  const { password } = options;
  return { ...options, ...(password === undefined ? {} : { password }), Client };
}
