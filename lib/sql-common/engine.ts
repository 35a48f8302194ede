import { LockOptionsError } from '../core/contract/errors.js';

/** The supported SQL engines. MySQL and MariaDB use the same SQL, except for a few transaction timeouts. */
export type SqlEngine = 'postgres' | 'mysql' | 'mariadb' | 'sqlite';

/** An engine name, including the aliases that URLs and TypeORM use. */
export type SqlEngineName = SqlEngine | 'postgresql' | 'better-sqlite3';

const ENGINES_BY_NAME: Readonly<Record<SqlEngineName, SqlEngine>> = {
  postgres: 'postgres',
  postgresql: 'postgres',
  mysql: 'mysql',
  mariadb: 'mariadb',
  sqlite: 'sqlite',
  'better-sqlite3': 'sqlite',
};

/** @throws LockOptionsError if no engine has that name */
export function parseEngineName(name: unknown): SqlEngine {
  if (typeof name === 'string' && Object.hasOwn(ENGINES_BY_NAME, name)) return ENGINES_BY_NAME[name as SqlEngineName];
  throw new LockOptionsError('engine', `must be one of ${Object.keys(ENGINES_BY_NAME).join(', ')}.`);
}

/**
 * Quotes a possibly schema-qualified name. It does not escape, so every part must have passed `validateTableName` or
 * `parseSchemaName`.
 */
export function quoteIdentifier(engine: SqlEngine, ...path: readonly (string | undefined)[]): string {
  const quote = engine === 'mysql' || engine === 'mariadb' ? '`' : '"';
  return path
    .filter((name) => name !== undefined)
    .map((name) => quote + name + quote)
    .join('.');
}
