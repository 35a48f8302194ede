import { EntitySchema, type EntitySchemaColumnOptions } from 'typeorm';
import { parseEngineName, type SqlEngine, type SqlEngineName } from '../../sql-common/engine.js';
import { validateTableName } from '../../sql-common/table-name.js';

/** A row of the lock table. Times are in ms since the epoch, by the database's clock. */
export interface LockRow {
  /** The lock key, including its namespace. It is a Buffer on MySQL and MariaDB. */
  name: string | Buffer;
  /**
   * The owner IDs of the holders and queued waiters, or `null` after a release. Do not log or expose this value: an
   * owner ID is enough to release the lock.
   */
  owner: string | null;
  /** The first fencing token of the latest grant. */
  firstToken: number;
  /** The highest fencing token that may have been used. */
  lastToken: number;
  /** The time from which the key is free. It is 0 after a release, unless `minHold` keeps the key blocked. */
  expiresAt: number;
  /** The expiry of the wait marker. While it is in the future, a process is waiting for the key to be released. */
  wantedUntil: number;
}

/** The column types that differ between engines. Each `name` type compares keys byte by byte. */
export const COLUMN_TYPES: Readonly<Record<SqlEngine, { readonly name: Column; readonly owner: Column }>> = {
  postgres: { name: { type: 'text', collation: 'C' }, owner: { type: 'text' } },
  mysql: { name: { type: 'varbinary', length: 512 }, owner: createAsciiColumn(64) },
  mariadb: { name: { type: 'varbinary', length: 512 }, owner: createAsciiColumn(64) },
  sqlite: { name: { type: 'text' }, owner: { type: 'text' } },
};

type Column = Omit<EntitySchemaColumnOptions, 'primary'>;

/**
 * Returns a TypeORM entity for the lock table. Use it only for reading: only this library may write to the table.
 *
 * @param engine `postgres`, `mysql`, `mariadb` or `sqlite`, or TypeORM's name for one of these
 * @param table the name of the lock table. Default: `nestjs_locked`
 * @throws LockOptionsError if the engine is not supported, or the table name is not a plain identifier
 */
export function lockEntity(engine: SqlEngineName | (string & {}), table?: string): EntitySchema<LockRow> {
  const kind = parseEngineName(engine);
  const columnTypes = COLUMN_TYPES[kind];
  return new EntitySchema<LockRow>({
    name: 'Lock',
    tableName: validateTableName(table),
    withoutRowid: kind === 'sqlite',
    columns: {
      name: { ...columnTypes.name, primary: true },
      owner: { ...columnTypes.owner, nullable: true },
      firstToken: { name: 'first_token', type: 'bigint' },
      lastToken: { name: 'last_token', type: 'bigint' },
      expiresAt: { name: 'expires_at', type: 'bigint' },
      wantedUntil: { name: 'wanted_until', type: 'bigint', default: 0 },
    },
  });
}

function createAsciiColumn(length: number): Column {
  return { type: 'varchar', length, charset: 'ascii', collation: 'ascii_bin' };
}
