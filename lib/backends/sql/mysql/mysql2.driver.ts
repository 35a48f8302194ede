import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions, OpenPool } from '../pool/server.js';
import { checkVerifyIdentitySupport } from '../config/sql.drivers.js';
import type { Mysql2Pool } from './mysql.pool.js';

/** The package `mysql2`. It is handed in, so that nobody needs it for the locks of another store. */
export interface Mysql2 {
  createPool(options: object): object;
}

/** Options that say how to reach the server. Those on how to read its answers are the application's own matter. */
const WAY = [
  ...['host', 'port', 'localAddress', 'socketPath', 'stream', 'ssl', 'compress', 'database'],
  ...['user', 'password', 'password2', 'password3', 'passwordSha1', 'insecureAuth'],
  ...['authPlugins', 'authSwitchHandler', 'enableCleartextPlugin', 'allowPublicKeyRetrieval', 'serverPublicKey'],
];

export function createMysql2PoolOpener(driver: Mysql2, way: DriverOptions): OpenPool<Mysql2Pool> {
  checkVerifyIdentitySupport(way['ssl'], 'mysql');
  return (own) => Promise.resolve(driver.createPool({ ...way, ...own }) as Mysql2Pool);
}

/** How the application's pool reaches its server. */
export function getMysqlConnectionOptions(given: unknown): DriverOptions {
  // The pool by promises has the other one in it.
  const { config, pool = { config } } = Object(given) as { config?: unknown; pool?: { config?: unknown } };
  const { connectionConfig } = Object(pool.config) as { connectionConfig?: DriverOptions };
  if (connectionConfig === undefined) throw new LockOptionsError('pool', 'must be a pool of mysql2.');
  return Object.fromEntries<unknown>(
    Object.entries(connectionConfig).filter(([name, value]) => WAY.includes(name) && value !== undefined),
  );
}
