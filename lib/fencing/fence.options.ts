import { assertKnownOptions } from '../core/contract/known-options.js';
import { LockOptionsError } from '../core/contract/errors.js';
import { parseEngineName, quoteIdentifier, type SqlEngineName } from '../sql-common/engine.js';
import { validateTableName } from '../sql-common/table-name.js';

export const DEFAULT_FENCE_TABLE = 'nestjs_locked_fences';

/** Where the fences stand, and how statements are written there. */
export interface FenceOptions {
  /** `'postgres'`, `'mysql'`, `'mariadb'` or `'sqlite'`; TypeORM's names of them will do as well. */
  readonly engine: SqlEngineName;
  /** Default `nestjs_locked_fences`. A plain identifier. */
  readonly table?: string | undefined;
  /** Default: what the connection finds by itself. */
  readonly schema?: string | undefined;
  /** `'$'`: `$1`, `$2` …, default on PostgreSQL; `'?'`: default elsewhere, and what Knex and MikroORM want everywhere. */
  readonly placeholder?: '?' | '$' | undefined;
}

/** The fence table's name as it goes into SQL. */
export function quoteFenceTable({ engine, table, schema }: FenceOptions): string {
  const path = schema === undefined ? [] : [validateTableName(schema, 'schema')];
  return quoteIdentifier(parseEngineName(engine), ...path, validateTableName(table ?? DEFAULT_FENCE_TABLE));
}

/** @throws LockOptionsError naming the option that is unknown or out of bounds */
export function validateFenceOptions(options: FenceOptions): FenceOptions {
  assertKnownOptions(options, ['engine', 'table', 'schema', 'placeholder']);
  const { placeholder } = options;
  if (placeholder !== undefined && placeholder !== '?' && (placeholder as unknown) !== '$') {
    throw new LockOptionsError('placeholder', "must be '?' or '$'.");
  }
  return options;
}
