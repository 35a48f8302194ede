import { memory } from './memory/index.js';
import type { LockBackend } from '../core/contract/backend.js';
import { throwDriverLoadError } from '../core/backend/driver-package.js';
import { LockOptionsError } from '../core/contract/errors.js';
import { cleanUrl } from '../core/backend/url-parts.js';

/** The URL, and any further options of the backend's factory. The factory validates them. */
type UrlOptions = { readonly url: string };
type BackendLoader = (options: UrlOptions) => LockBackend | Promise<LockBackend>;

const REDIS_SCHEMES = ['redis', 'rediss', 'valkey', 'valkeys'].flatMap((scheme) => [
  scheme,
  `${scheme}+sentinel`,
  `${scheme}+cluster`,
]);

/** Loaders by URL scheme. A backend's code and its driver package are only imported when a URL uses that scheme. */
const LOADERS: Readonly<Record<string, BackendLoader>> = {
  memory: loadMemory,
  sqlite: loadSqlite,
  postgres: loadPostgres,
  postgresql: loadPostgres,
  mysql: loadMysql,
  mariadb: loadMysql,
  zookeeper: loadZookeeper,
  mongodb: loadMongodb,
  'mongodb+srv': loadMongodb,
  cassandra: loadCassandra,
  ...Object.fromEntries(REDIS_SCHEMES.map((scheme) => [scheme, loadRedis])),
};

/**
 * Creates the backend for a URL. Line breaks and surrounding white space are ignored, such as the carriage return of a `.env` file.
 *
 * @param options options of the backend's factory that a URL cannot express, such as the `prefix` of Redis
 * @throws LockOptionsError if the scheme is unknown, the driver is not installed, or the URL is malformed. The message
 * never includes the URL, which may contain a password.
 */
export async function loadBackend(text: string, options: object = {}): Promise<LockBackend> {
  const url = cleanUrl(text);
  const scheme = /^([a-z][a-z0-9+.-]*):/i.exec(url)?.[1]?.toLowerCase();
  const supported = Object.keys(LOADERS).map((name) => `${name}:`);
  const load = scheme !== undefined && Object.hasOwn(LOADERS, scheme) ? LOADERS[scheme] : undefined;
  if (load) return await load({ ...options, url });

  if (/^\p{Quotation_Mark}/u.test(url)) {
    throw new LockOptionsError('backend', 'starts with a quotation mark. Remove the quotes around the URL.');
  }

  const problem = scheme === undefined ? 'is not a URL' : `has the unsupported URL scheme '${scheme.slice(0, 20)}:'`;
  throw new LockOptionsError('backend', `${problem}. Use a URL that starts with one of: ${supported.join(', ')}`);
}

async function loadSqlite({ url, ...options }: UrlOptions): Promise<LockBackend> {
  return (await import('./sql/sqlite/sqlite.url.js')).openSqliteUrl(url, options);
}

// The backend modules below do not import their drivers. Each driver is imported here, directly inside a `try` block,
// because bundlers only tolerate an `import()` of a missing package in that position.

async function loadRedis(options: UrlOptions): Promise<LockBackend> {
  const { openRedis } = await import('./redis/redis.options.js');

  try {
    return openRedis(options, await import('ioredis'));
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'ioredis');
  }
}

async function loadPostgres(options: UrlOptions): Promise<LockBackend> {
  const { openPostgres } = await import('./sql/postgres/postgres.options.js');

  try {
    return openPostgres(options, (await import('pg')).default);
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'pg');
  }
}

async function loadMysql(options: UrlOptions): Promise<LockBackend> {
  const { openMysql } = await import('./sql/mysql/mysql.options.js');

  try {
    return openMysql(options, (await import('mysql2')).default);
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'mysql2');
  }
}

async function loadZookeeper(options: UrlOptions): Promise<LockBackend> {
  const { openZookeeper } = await import('./zookeeper/zookeeper.options.js');

  try {
    return openZookeeper(options, (await import('node-zookeeper-client')).default.createClient);
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', '--save-exact node-zookeeper-client@1.2.1');
  }
}

async function loadCassandra(options: UrlOptions): Promise<LockBackend> {
  const { openCassandra } = await import('./cassandra/cassandra.options.js');

  try {
    return openCassandra(options, (await import('cassandra-driver')).default);
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'cassandra-driver');
  }
}

async function loadMongodb(options: UrlOptions): Promise<LockBackend> {
  const { openMongodb } = await import('./mongodb/mongodb.options.js');
  return openMongodb(options, await importMongoClient());
}

export async function importMongoClient() {
  try {
    return (await import('mongodb')).MongoClient;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'mongodb');
  }
}

function loadMemory({ url }: UrlOptions): LockBackend {
  const [matched, singleProcess] = /^memory:(?:\/\/)?(?:\?(singleProcess=true))?$/i.exec(url) ?? [];
  if (matched !== undefined) return memory({ singleProcess: singleProcess !== undefined });
  throw new LockOptionsError('backend', 'is not a valid memory URL. Use `memory:` or `memory:?singleProcess=true`.');
}
