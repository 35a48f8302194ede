import { EntitySchema } from 'typeorm';
import { DEFAULT_FENCE_TABLE } from '../../fencing/check/fence.options.js';
import { parseEngineName, type SqlEngineName } from '../../sql-common/engine.js';
import { validateTableName } from '../../sql-common/table-name.js';

/** A row of the fence table. */
export interface FenceRow {
  /** The lock key, including its namespace. */
  resource: string;
  /** The name of the backend that issued the token. Tokens of different backends are not comparable. */
  backend: string;
  /** The highest fencing token that has been accepted. */
  token: bigint;
  /** Makes every successful fencing check change the row, even if the token is the same. Its value has no meaning. */
  raised: bigint;
}

// Drivers return a bigint as a string, or as a number on SQLite. MySQL returns `varbinary` as a Buffer.
const BIGINT_TRANSFORMER = { from: (value: string | number) => BigInt(value), to: String };
const TEXT_TRANSFORMER = { from: (value: string | Buffer) => value.toString(), to: (value: unknown) => value };

/**
 * Returns a TypeORM entity for the fence table. Use it to query the table, or to include the table in schema
 * comparisons.
 *
 * @param table the name of the fence table. Default: `nestjs_locked_fences`
 * @throws LockOptionsError if the engine is not supported, or the table name is not a plain identifier
 */
export function fenceEntity(engine: SqlEngineName, table?: string): EntitySchema<FenceRow> {
  const kind = parseEngineName(engine);
  const resource = {
    postgres: { type: 'text', collation: 'C' },
    mysql: { type: 'varbinary', length: 512 },
    mariadb: { type: 'varbinary', length: 512 },
    sqlite: { type: 'text' },
  } as const;
  return new EntitySchema<FenceRow>({
    name: 'Fence',
    tableName: validateTableName(table ?? DEFAULT_FENCE_TABLE),
    withoutRowid: kind === 'sqlite',
    columns: {
      resource: { ...resource[kind], primary: true, transformer: TEXT_TRANSFORMER },
      backend: { type: 'varchar', length: 32 },
      token: { type: 'bigint', transformer: BIGINT_TRANSFORMER },
      raised: { type: 'bigint', transformer: BIGINT_TRANSFORMER },
    },
  });
}
