import { EntitySchema } from 'typeorm';
import { parseEngineName, type SqlEngineName } from '../../sql-common/engine.js';
import { validateTableName } from '../../sql-common/table-name.js';
import { markTableName } from '../sql/marks/mark-table.name.js';
import { COLUMN_TYPES } from './lock.entity.js';

/** A row of the marks table. */
export interface MarkRow {
  /** The key of the record. It is a Buffer on MySQL and MariaDB. */
  name: string | Buffer;
  /** The record. Do not log or expose this value, because it can contain owner IDs. */
  mark: string;
  /** When the record expires, in ms since the epoch. Drivers other than SQLite's return it as a string. */
  endsAt: string | number;
}

/**
 * Returns a TypeORM entity for the marks table, which claims and jobs need. Use it with `synchronize` or generated
 * migrations. Only this library may write to the table.
 *
 * @param engine `postgres`, `mysql`, `mariadb` or `sqlite`, or TypeORM's name for one of these
 * @param table the name of the lock table, without `_marks`. Default: `nestjs_locked`
 * @throws LockOptionsError if the engine is not supported, or the table name is not a plain identifier
 */
export function markEntity(engine: SqlEngineName | (string & {}), table?: string): EntitySchema<MarkRow> {
  const kind = parseEngineName(engine);
  const isMysql = kind === 'mysql' || kind === 'mariadb';
  return new EntitySchema<MarkRow>({
    name: 'LockMark',
    tableName: markTableName(validateTableName(table)),
    withoutRowid: kind === 'sqlite',
    columns: {
      name: { ...COLUMN_TYPES[kind].name, primary: true },
      mark: isMysql ? { type: 'mediumtext', charset: 'ascii', collation: 'ascii_bin' } : { type: 'text' },
      endsAt: { name: 'ends_at', type: 'bigint' },
    },
  });
}
