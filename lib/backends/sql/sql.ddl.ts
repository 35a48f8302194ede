import { engineNamed, quoted, type SqlEngine, type SqlEngineName } from '../../sql-common/engine.js';
import { checkedTable } from '../../sql-common/table-name.js';
import { lockTableDdl as mysqlDdl } from './mysql/mysql.statements.js';
import { lockTableDdl as postgresDdl } from './postgres/postgres.statements.js';
import { lockTableDdl as sqliteDdl } from './sqlite/sqlite.statements.js';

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
