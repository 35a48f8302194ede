import type { LockBackend } from '../../../core/contract/backend.js';
import { createServerBackend, type ServerSource } from '../config/server.factory.js';
import type { ServerOwnOptions } from '../config/server.options.js';
import { checkSqlDriverVersion } from '../config/sql.drivers.js';
import { type Pg, createPgPoolOpener, getPgConnectionOptions } from './pg.driver.js';

/** The part of a `Pool` of pg by which it is known. */
export interface GivenPgPool {
  readonly options: object;
  connect(...args: never[]): unknown;
}

/**
 * `url`: `postgres://user:password@host:5432/database`, with our options in its query and `?sslmode=require` for TLS.
 *
 * `pool`: the application's pool. It is only read, and need not have connected: locks open a small pool of their own to the same
 * server. A lock must not wait for the application's transactions, nor for a free connection.
 */
export type PostgresOptions = ServerOwnOptions & ServerSource<GivenPgPool>;

/** Does what `postgres()` promises. */
export function openPostgres(options: PostgresOptions, pg: Pg): LockBackend {
  checkSqlDriverVersion('pg', 'postgres');
  return createServerBackend(options, {
    engine: 'postgres',
    getPoolOptions: getPgConnectionOptions,
    createServer: (way) => ({ engine: 'postgres', openPool: createPgPoolOpener(pg, way) }),
  });
}
