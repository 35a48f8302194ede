import { parseEngineName, quoteIdentifier, type SqlEngine, type SqlEngineName } from '../../sql-common/engine.js';
import { validateTableName } from '../../sql-common/table-name.js';
import { markTableName } from './marks/mark-table.name.js';
import { buildMarkTableDdl, type MarkDialect } from './marks/mark.statements.js';
import { lockTableDdl as mysqlDdl, mysqlMarkDialect } from './mysql/mysql.statements.js';
import { lockTableDdl as postgresDdl, postgresMarkDialect } from './postgres/postgres.statements.js';
import { lockTableDdl as sqliteDdl, sqliteMarkDialect } from './sqlite/sqlite.statements.js';

const DDL: Readonly<Record<SqlEngine, (table: string, schema?: string) => string>> = {
  postgres: (table, schema) => postgresDdl(quoteIdentifier('postgres', schema, table)),
  mysql: (table) => mysqlDdl(quoteIdentifier('mysql', table)),
  mariadb: (table) => mysqlDdl(quoteIdentifier('mariadb', table)),
  sqlite: sqliteDdl,
};

/**
 * DDL of the lock table, for those who create tables by hand.
 *
 * @param engine `postgres`, `mysql`, `mariadb` or `sqlite`; TypeORM's names of them will do as well
 * @param schema of PostgreSQL
 * @throws LockOptionsError for an engine that is not supported, or a name that is no plain identifier
 */
export function lockTableDdl(engine: SqlEngineName | (string & {}), table?: string, schema?: string): string {
  const ddl = DDL[parseEngineName(engine)];
  return ddl(validateTableName(table), schema === undefined ? undefined : validateTableName(schema, 'schema'));
}

const MARK_DIALECTS: Readonly<Record<SqlEngine, MarkDialect>> = {
  postgres: postgresMarkDialect,
  mysql: mysqlMarkDialect,
  mariadb: mysqlMarkDialect,
  sqlite: sqliteMarkDialect,
};

/**
 * DDL of the second table, for those who create tables by hand. `once` and the store for `@nestjs/locks` need this table, and
 * shared keys on MySQL and MariaDB. Its name is the name of the lock table and `_marks`.
 *
 * @param engine `postgres`, `mysql`, `mariadb` or `sqlite`; TypeORM's names of them will do as well
 * @param table name of the lock table, without `_marks`; default `nestjs_locked`
 * @param schema the schema of the table, on PostgreSQL
 * @throws LockOptionsError for an engine that is not supported, or a name that is no plain identifier
 */
export function markTableDdl(engine: SqlEngineName | (string & {}), table?: string, schema?: string): string {
  const kind = parseEngineName(engine);
  const isThere = kind === 'postgres' && schema !== undefined;
  const path = isThere ? [validateTableName(schema, 'schema')] : [];
  return buildMarkTableDdl(
    quoteIdentifier(kind, ...path, markTableName(validateTableName(table))),
    MARK_DIALECTS[kind],
  );
}
