import { resolve } from 'node:path';

export type Configuration = ReturnType<typeof loadConfiguration>;

/** Reads and validates the environment. An error never includes a URL, which may contain a password. */
export function loadConfiguration() {
  // The shop has no authentication, so by default it accepts only local connections.
  const { ROLE = 'all', HOST = '127.0.0.1', PORT = '3000', WORKERS, PAYMENT_MS } = process.env;
  if (!['all', 'gateway', 'worker'].includes(ROLE)) throw new Error('ROLE must be all, gateway or worker.');
  // An empty host would mean every interface.
  if (!/^[\w.:-]+$/.test(HOST)) throw new Error('HOST must be a host name or an IP address, such as 0.0.0.0.');
  if (ROLE === 'all' && WORKERS) throw new Error('WORKERS needs ROLE=gateway.');
  return {
    ROLE,
    HOST,
    // A gateway could not find a worker on port 0, which selects any free port.
    PORT: parseInteger('PORT', PORT, ROLE === 'worker' ? 1 : 0, 65_535),
    WORKERS: ROLE === 'gateway' ? parseWorkers(WORKERS) : [],
    PAYMENT_MS: parsePaymentMs(PAYMENT_MS),
    ...(ROLE !== 'gateway' && loadStorage()),
  };
}

export function parsePaymentMs(text = '300'): number {
  return parseInteger('PAYMENT_MS', text, 0, 600_000);
}

function parseWorkers(list = ''): { host: string; port: number }[] {
  return list.split(',').map((address) => {
    const [, name, ipv6, port] = /^(?:([\w.-]+)|\[([\da-f:]+)\]):(\d+)$/i.exec(address.trim()) ?? [];
    const host = name ?? ipv6;
    if (!host || !port) throw new Error('WORKERS must list host:port pairs, such as 10.0.0.1:4000,10.0.0.2:4000.');
    return { host, port: parseInteger('A port in WORKERS', port, 1, 65_535) };
  });
}

function parseInteger(name: string, text: string, min: number, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new Error(`${name} must be an integer from ${min} to ${max}.`);
}

function loadStorage() {
  const { NODE_ENV, DATABASE_URL, LOCK_URL, LOCK_NAMESPACE = 'shop' } = process.env;
  // With the default, each machine would sell its own stock.
  if (NODE_ENV === 'production' && !DATABASE_URL) throw new Error('DATABASE_URL must be set in production.');

  const database = DATABASE_URL ?? 'sqlite:shop.db';

  if (
    !/^(sqlite:(?!:memory:)[^?]+$|(postgres|postgresql|mysql|mariadb):\/\/.)/.test(database) ||
    !URL.canParse(database)
  ) {
    throw new Error('DATABASE_URL must be sqlite:<file>, postgres://…, mysql://… or mariadb://….');
  }

  // Instances that share a database must share their locks, so the default follows the database.
  const file = getSqliteFile(database);
  const locks = LOCK_URL ?? (file ? `${database}-locks` : database);
  if (!/^[a-z+-]+:/.test(locks)) throw new Error('LOCK_URL must be a URL, such as redis://localhost:6379.');

  // While a transaction writes to a file, no lease in that file can be renewed.
  if (file && file === getSqliteFile(locks)) {
    throw new Error('LOCK_URL and DATABASE_URL must be different SQLite files.');
  }

  return { DATABASE_URL: database, LOCK_URL: withCreateTable(locks), LOCK_NAMESPACE };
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
