import type { LockBackend } from '../../../core/contract/backend.js';
import { createServerBackend, type ServerSource } from '../config/server.factory.js';
import type { ServerOwnOptions } from '../config/server.options.js';
import { checkSqlDriverVersion } from '../config/sql.drivers.js';
import { type Mysql2, createMysql2PoolOpener, getMysqlConnectionOptions } from './mysql2.driver.js';

/** The part of a pool of mysql2 by which it is known, with callbacks or with promises. */
export interface GivenMysqlPool {
  getConnection(...args: never[]): unknown;
}

/**
 * `url`: `mysql://user:password@host:3306/database` or `mariadb://…`, with our options in its query.
 *
 * `pool`: the application's pool. It is only read: locks open a small pool of their own to the same server.
 */
export type MysqlOptions = Omit<ServerOwnOptions, 'schema' | 'listen'> & ServerSource<GivenMysqlPool>;

/** Does what `mysql()` promises. */
export function openMysql(options: MysqlOptions, mysql2: Mysql2): LockBackend {
  checkSqlDriverVersion('mysql2', 'mysql');
  return createServerBackend(options, {
    engine: 'mysql',
    getPoolOptions: getMysqlConnectionOptions,
    createServer: (way) => ({ engine: 'mysql', openPool: createMysql2PoolOpener(mysql2, way) }),
  });
}
