import type { DataSourceOptions } from 'typeorm';
import type { Mysql2Pool } from '../sql/mysql/mysql.pool.js';
import type { PgPool } from '../sql/postgres/postgres.pool.js';
import type { DriverOptions } from '../sql/pool/server.js';
import type { Server } from '../sql/config/server.options.js';
import { checkVerifyIdentitySupport, checkTypeOrmDriver } from '../sql/config/sql.drivers.js';
import type { ParsedServerUrl } from '../sql/config/sql.url.js';
import type { DataSourceClass } from './load-typeorm.js';

export type ServerOptions = Extract<DataSourceOptions, { type: 'postgres' | 'mysql' | 'mariadb' }>;

/** Has TypeORM open the pools, because only TypeORM can read all that its options may say: TLS, `extra`, replication. */
export function createTypeOrmServer(connection: ServerOptions, type: DataSourceClass): Server {
  if (connection.type === 'postgres') {
    const openPool = async (own: DriverOptions): Promise<PgPool> => {
      checkTypeOrmDriver('pg', 'postgres', connection.driver);
      // An idle connection that was cut: the next statement opens another.
      const options = { ...forLocks(connection, own), poolErrorHandler: () => undefined };
      return ((await opened(type, options)) as { master: PgPool }).master;
    };
    return { engine: 'postgres', openPool };
  }
  const openPool = async (own: DriverOptions): Promise<Mysql2Pool> => {
    checkTypeOrmDriver('mysql2', 'mysql', connection.driver);
    checkVerifyIdentitySupport(connection.ssl, 'mysql');
    // TypeORM 0.3 would rather take the package `mysql`, which prepares no statements.
    const options = { ...forLocks(connection, own), connectorPackage: 'mysql2' };
    return ((await opened(type, options)) as { pool: Mysql2Pool }).pool;
  };
  return { engine: 'mysql', openPool };
}

/** What a URL says, as options of a DataSource. */
export function toDataSourceOptions({ engine, driverOptions: way }: ParsedServerUrl): ServerOptions {
  const { host, port, user: username, password, database, ssl, ...extra } = way;
  return { type: engine, host, port, username, password, database, ssl, extra } as ServerOptions;
}

/** What TypeORM calls its driver: it has the pool in it. */
async function opened(type: DataSourceClass, options: ServerOptions): Promise<unknown> {
  return (await new type(options).initialize()).driver;
}

/**
 * Options of a DataSource for locks alone: the way to the server is the user's, everything else ours. Of a replicated
 * set only the master counts: a replica's answer may be old.
 */
function forLocks<O extends ServerOptions>(connection: O, own: DriverOptions): O {
  const { replication, ...options } = connection;
  const ours = {
    ...options,
    ...replication?.master,
    entities: [],
    subscribers: [],
    migrations: [],
    synchronize: false,
    migrationsRun: false,
    dropSchema: false,
    installExtensions: false,
    cache: false,
    logging: false,
    extra: { ...options.extra, ...own },
  };
  return ours as unknown as O;
}
