import type { LockBackend } from '../../../core/contract/backend.js';
import { createServerBackend, type ServerSource } from '../config/server.factory.js';
import type { ServerOwnOptions } from '../config/server.options.js';
import { checkSqlDriverVersion } from '../config/sql.drivers.js';
import { type Mysql2, createMysql2PoolOpener, getMysqlConnectionOptions } from './mysql2.driver.js';

/**
 * A mysql2 pool, from either the callback API or the promise API. Only the members that identify a pool are declared.
 */
export interface GivenMysqlPool {
  getConnection(...args: never[]): unknown;
}

/**
 * Options for `mysql()`. Set either `url` or `pool`:
 *
 * - `url`: `mysql://user:password@host:3306/database` or `mariadb://…`. Backend options such as `table` can go in the
 *   query string.
 * - `pool`: the application's mysql2 pool. The backend only copies its connection options, and opens a small dedicated
 *   pool to the same server.
 */
export type MysqlOptions = Omit<ServerOwnOptions, 'schema' | 'listen'> & {
  /**
   * With `true` (the default), a session lock (`GET_LOCK`) wakes the next waiter. Up to two connections of the pool hold
   * such locks. With `false`, waiters poll. Use that behind a proxy that shares server connections between clients.
   */
  readonly listen?: boolean | undefined;
} & ServerSource<GivenMysqlPool>;

/** Implements `mysql()` for an already loaded driver. */
export function openMysql(options: MysqlOptions, mysql2: Mysql2): LockBackend {
  checkSqlDriverVersion('mysql2', 'mysql');
  return createServerBackend(options, {
    engine: 'mysql',
    getPoolOptions: getMysqlConnectionOptions,
    createServer: (connectionOptions) => ({
      engine: 'mysql',
      openPool: createMysql2PoolOpener(mysql2, connectionOptions),
    }),
  });
}
