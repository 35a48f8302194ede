import { engineNamed, quoted, type SqlEngine, type SqlEngineName } from '../../../sql-common/engine.js';
import { checkedTable } from '../../../sql-common/table-name.js';
import { mysqlMarks } from '../mysql/mysql.statements.js';
import { postgresMarks } from '../postgres/postgres.statements.js';
import { sqliteMarks } from '../sqlite/sqlite.statements.js';
import { markTableName } from './mark-table.name.js';
import { ddlOfMarks, type MarkDialect } from './mark.statements.js';

const DIALECTS: Readonly<Record<SqlEngine, MarkDialect>> = {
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
  return ddlOfMarks(quoted(kind, ...path, markTableName(checkedTable(table))), DIALECTS[kind]);
}
