import { LockOptionsError } from '../core/contract/errors.js';

/** SQL engines whose text differs. MariaDB and MySQL share all of it but a few bounds on transactions. */
export type SqlEngine = 'postgres' | 'mysql' | 'mariadb' | 'sqlite';

/** The same engines by the names that URLs and TypeORM have for them. */
export type SqlEngineName = SqlEngine | 'postgresql' | 'better-sqlite3';

const NAMES: Readonly<Record<SqlEngineName, SqlEngine>> = {
  postgres: 'postgres',
  postgresql: 'postgres',
  mysql: 'mysql',
  mariadb: 'mariadb',
  sqlite: 'sqlite',
  'better-sqlite3': 'sqlite',
};

/** @throws LockOptionsError when no engine has that name */
export function parseEngineName(name: unknown): SqlEngine {
  if (typeof name === 'string' && Object.hasOwn(NAMES, name)) return NAMES[name as SqlEngineName];
  throw new LockOptionsError('engine', `must be one of ${Object.keys(NAMES).join(', ')}.`);
}

/** An identifier that {@link checkedTable} has let through, as the engine wants it quoted. */
export function quoteIdentifier(engine: SqlEngine, ...path: readonly (string | undefined)[]): string {
  const mark = engine === 'mysql' || engine === 'mariadb' ? '`' : '"';
  return path
    .filter((name) => name !== undefined)
    .map((name) => mark + name + mark)
    .join('.');
}
