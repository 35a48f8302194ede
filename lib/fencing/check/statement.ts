import type { SqlEngine } from '../../sql-common/engine.js';

/** An SQL statement and its bound parameters. */
export interface Statement {
  readonly sql: string;
  readonly params: readonly unknown[];
}

/** Adds a value to the statement's parameters and returns its placeholder. */
export type Bind = (value: unknown) => string;

/** Builds a statement. `buildSql` must call `bind` in the order in which the placeholders appear in the SQL. */
export function buildStatement(placeholder: '?' | '$', buildSql: (bind: Bind) => string): Statement {
  const params: unknown[] = [];
  const sql = buildSql((value) => {
    params.push(value);
    return placeholder === '$' ? `$${String(params.length)}` : '?';
  });
  return { sql, params };
}

/** Casts a decimal string to a 64-bit integer on the server. A JavaScript number would lose precision. */
export function castToBigInt(engine: SqlEngine, placeholder: string): string {
  // Cast to text first, so that clients that ask the server for parameter types send the value as a string.
  if (engine === 'postgres') return `CAST(CAST(${placeholder} AS text) AS bigint)`;
  return `CAST(${placeholder} AS ${engine === 'sqlite' ? 'INTEGER' : 'SIGNED'})`;
}

/** Returns the UTF-8 bytes of a fence's key as hex digits. */
export function toHex({ storeKey }: { readonly storeKey: string }): string {
  return Buffer.from(storeKey).toString('hex');
}
