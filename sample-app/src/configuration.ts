import { resolve } from 'node:path';

/** Reads and validates the environment. An error never includes a URL, which may contain a password. */
export function loadConfiguration() {
  const { NODE_ENV, PORT = '3000', DATABASE_URL, LOCK_URL } = process.env;
  if (!/^\d+$/.test(PORT) || Number(PORT) > 65_535) throw new Error('PORT must be an integer from 0 to 65535.');
  // With the default, each machine would sell its own stock.
  if (NODE_ENV === 'production' && !DATABASE_URL) throw new Error('DATABASE_URL must be set in production.');

  const database = DATABASE_URL ?? 'sqlite:shop.db';
  if (
    !/^(sqlite:(?!:memory:)[^?]+$|(postgres|postgresql|mysql|mariadb):\/\/.)/.test(database) ||
    !URL.canParse(database)
  )
    throw new Error('DATABASE_URL must be sqlite:<file>, postgres://…, mysql://… or mariadb://….');

  // Instances that share a database must share their locks, so the default follows the database.
  const file = getSqliteFile(database);
  const locks = LOCK_URL ?? (file ? `${database}-locks` : database);
  if (!/^[a-z+-]+:/.test(locks)) throw new Error('LOCK_URL must be a URL, such as redis://localhost:6379.');
  // While a transaction writes to a file, no lease in that file can be renewed.
  if (file && file === getSqliteFile(locks))
    throw new Error('LOCK_URL and DATABASE_URL must be different SQLite files.');

  return { PORT: Number(PORT), DATABASE_URL: database, LOCK_URL: withCreateTable(locks) };
}

/** Returns the absolute path in a `sqlite:` URL, or `undefined` for any other URL. */
export function getSqliteFile(url = ''): string | undefined {
  const [, path] = /^sqlite:(?:\/\/)?([^?]+)/.exec(url) ?? [];
  return path === ':memory:' ? path : path && resolve(path);
}

/** Lets a lock backend create its own tables. Our migrations cannot do that, because they run under a lock. */
export function withCreateTable(url: string): string {
  if (!/^(postgres|postgresql|mysql|mariadb|cassandra):/.test(url) || /[?&]createTable=/.test(url)) return url;
  return `${url}${url.includes('?') ? '&' : '?'}createTable=true`;
}
