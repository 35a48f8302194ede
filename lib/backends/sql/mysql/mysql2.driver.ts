import { LockOptionsError } from '../../../core/contract/errors.js';
import type { DriverOptions, OpenPool } from '../pool/server.js';
import { checkVerifyIdentitySupport } from '../config/sql.drivers.js';
import type { Mysql2Pool } from './mysql.pool.js';

/** The `mysql2` package. It is passed as a parameter, so that users of other backends do not need to install it. */
export interface Mysql2 {
  createPool(options: object): object;
}

/** The options that are copied from the application's pool. Options that change the result format are left out. */
const CONNECTION_OPTION_NAMES = [
  ...['host', 'port', 'localAddress', 'socketPath', 'stream', 'ssl', 'compress', 'database'],
  ...['user', 'password', 'password2', 'password3', 'passwordSha1', 'insecureAuth'],
  ...['authPlugins', 'authSwitchHandler', 'enableCleartextPlugin', 'allowPublicKeyRetrieval', 'serverPublicKey'],
];

export function createMysql2PoolOpener(driver: Mysql2, connectionOptions: DriverOptions): OpenPool<Mysql2Pool> {
  checkVerifyIdentitySupport(connectionOptions['ssl'], 'mysql');
  return (overrides) => Promise.resolve(driver.createPool({ ...connectionOptions, ...overrides }) as Mysql2Pool);
}

/** Reads the connection options from the application's pool. */
export function getMysqlConnectionOptions(appPool: unknown): DriverOptions {
  // A promise pool wraps a callback pool in its `pool` property.
  const { config, pool = { config } } = Object(appPool) as { config?: unknown; pool?: { config?: unknown } };
  const { connectionConfig } = Object(pool.config) as { connectionConfig?: DriverOptions };

  if (connectionConfig === undefined) {
    throw new LockOptionsError('pool', 'must be a mysql2 pool. Pass the result of createPool(), or use `url` instead.');
  }

  return Object.fromEntries<unknown>(
    Object.entries(connectionConfig).filter(
      ([name, value]) => CONNECTION_OPTION_NAMES.includes(name) && value !== undefined,
    ),
  );
}
