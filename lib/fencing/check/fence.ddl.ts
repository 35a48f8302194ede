import { parseEngineName, type SqlEngine, type SqlEngineName } from '../../sql-common/engine.js';
import { quoteFenceTable } from './fence.options.js';

/** Engine-specific DDL. Keys must be compared byte by byte, but a default collation may ignore case and accents. */
const DIALECTS: Readonly<Record<SqlEngine, { readonly resourceType: string; readonly tableOptions: string }>> = {
  postgres: { resourceType: 'text COLLATE "C"', tableOptions: '' },
  mysql: { resourceType: 'varbinary(512)', tableOptions: ' ENGINE=InnoDB' },
  mariadb: { resourceType: 'varbinary(512)', tableOptions: ' ENGINE=InnoDB' },
  sqlite: { resourceType: 'text', tableOptions: ' WITHOUT ROWID' },
};

/**
 * Returns the `CREATE TABLE` statement for the fence table, which stores the highest fencing token seen for each key.
 * Run it in the database whose writes you want to protect.
 *
 * The fence table is independent of the lock backend's own table. It has one row per key, and rows are never deleted.
 * The application needs the SELECT, INSERT and UPDATE privileges on it.
 *
 * @param table Defaults to `nestjs_locked_fences`.
 * @param schema Defaults to the schema in which the connection creates tables.
 * @throws LockOptionsError if the engine is unknown, or a name is invalid
 */
export function fenceTableDdl(engine: SqlEngineName, table?: string, schema?: string): string {
  const { resourceType, tableOptions } = DIALECTS[parseEngineName(engine)];
  // Every successful UPDATE increments `raised`. The row therefore always changes, and every driver reports it as
  // affected.
  return `CREATE TABLE IF NOT EXISTS ${quoteFenceTable({ engine, table, schema })} (
  resource ${resourceType} NOT NULL PRIMARY KEY,
  backend varchar(32) NOT NULL,
  token bigint NOT NULL,
  raised bigint NOT NULL
)${tableOptions}`;
}
