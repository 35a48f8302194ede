import { LockOptionsError } from '../../../core/contract/errors.js';
import { warn } from '../../../core/util/warn.js';
import { validateTableName } from '../../../sql-common/table-name.js';
import type { Dialect } from '../table/lock-table.js';
import { MysqlDialect } from '../mysql/mysql.dialect.js';
import type { Mysql2Pool } from '../mysql/mysql.pool.js';
import { PostgresDialect } from '../postgres/postgres.dialect.js';
import type { PgPool } from '../postgres/postgres.pool.js';
import type { OpenPool } from '../pool/server.js';

/** MariaDB is a MySQL here. */
export type ServerEngine = 'postgres' | 'mysql';

/** A database server, and how a pool of connections to it is opened. */
export type Server =
  | { readonly engine: 'postgres'; readonly openPool: OpenPool<PgPool> }
  | { readonly engine: 'mysql'; readonly openPool: OpenPool<Mysql2Pool> };

/** What a store on a database server may be told; all of it also as parameters of a URL, but `onWarning`. */
export interface ServerOwnOptions {
  /** Default `nestjs_locked`. */
  readonly table?: string | undefined;
  /** PostgreSQL: the schema of the table; default: the connection's, or the first of the search path. */
  readonly schema?: string | undefined;
  /** Make the table when it is missing; needs the right to. Default `false`: a migration or the DDL makes it. */
  readonly createTable?: boolean | undefined;
  /** Connections for locks alone, 2 to 100; default 5. One is reserved for renewals and releases. */
  readonly poolSize?: number | undefined;
  /**
   * PostgreSQL: where to LISTEN, when the statements go through a pooler in transaction mode: a URL of the server itself.
   * `false`: waiters poll.
   */
  readonly listen?: string | boolean | undefined;
  /** Told what is wrong with the server's configuration; default `process.emitWarning`. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

export const SERVER_SETTINGS = ['table', 'schema', 'createTable', 'poolSize', 'listen'];

const POOL_SIZE = 5;

/** @throws LockOptionsError naming the option that is out of bounds */
export function createServerDialect(server: Server, own: ServerOwnOptions): Dialect {
  const { table, schema, createTable = false, poolSize = POOL_SIZE, listen = true } = own;
  const { onWarning = warn.bind(undefined, 'SQL') } = own;
  if (typeof createTable !== 'boolean') throw new LockOptionsError('createTable', 'must be true or false.');
  if (!Number.isInteger(poolSize) || poolSize < 2 || poolSize > 100) {
    throw new LockOptionsError('poolSize', 'must be a whole number from 2 to 100.');
  }
  if (typeof onWarning !== 'function') throw new LockOptionsError('onWarning', 'must be a function.');
  const settings = { table: validateTableName(table), createTable, poolSize, onWarning };
  if (server.engine !== 'postgres') {
    const foreign = own.schema === undefined ? (own.listen === undefined ? undefined : 'listen') : 'schema';
    if (foreign !== undefined) throw new LockOptionsError(foreign, 'is for PostgreSQL only.');
    return new MysqlDialect({ ...settings, openPool: server.openPool });
  }
  if (typeof listen !== 'boolean' && !(/^postgres(ql)?:\/\//.test(listen) && URL.canParse(listen))) {
    throw new LockOptionsError('listen', 'must be true, false or a URL postgres://….');
  }
  const checkedSchema = schema === undefined ? undefined : validateTableName(schema, 'schema');
  return new PostgresDialect({ ...settings, openPool: server.openPool, listen, schema: checkedSchema });
}
