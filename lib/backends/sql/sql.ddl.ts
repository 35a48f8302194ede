import { engineNamed, quoted, type SqlEngine, type SqlEngineName } from '../../sql-common/engine.js';
import { checkedTable } from '../../sql-common/table-name.js';
import { markTableName } from './marks/mark-table.name.js';
import { ddlOfMarks, type MarkDialect } from './marks/mark.statements.js';
import { lockTableDdl as mysqlDdl, mysqlMarks } from './mysql/mysql.statements.js';
import { lockTableDdl as postgresDdl, postgresMarks } from './postgres/postgres.statements.js';
import { lockTableDdl as sqliteDdl, sqliteMarks } from './sqlite/sqlite.statements.js';

const DDL: Readonly<Record<SqlEngine, (table: string, schema?: string) => string>> = {
  postgres: (table, schema) => postgresDdl(quoted('postgres', schema, table)),
  mysql: (table) => mysqlDdl(quoted('mysql', table)),
  mariadb: (table) => mysqlDdl(quoted('mariadb', table)),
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
  const ddl = DDL[engineNamed(engine)];
  return ddl(checkedTable(table), schema === undefined ? undefined : checkedTable(schema, 'schema'));
}

const MARK_DIALECTS: Readonly<Record<SqlEngine, MarkDialect>> = {
  postgres: postgresMarks,
  mysql: mysqlMarks,
  mariadb: mysqlMarks,
  sqlite: sqliteMarks,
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
  const kind = engineNamed(engine);
  const isThere = kind === 'postgres' && schema !== undefined;
  const path = isThere ? [checkedTable(schema, 'schema')] : [];
  return ddlOfMarks(quoted(kind, ...path, markTableName(checkedTable(table))), MARK_DIALECTS[kind]);
}
