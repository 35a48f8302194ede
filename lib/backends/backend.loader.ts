import { memory } from './memory/index.js';
import type { LockBackend } from '../core/contract/backend.js';
import { throwDriverLoadError } from '../core/backend/driver-package.js';
import { LockOptionsError } from '../core/contract/errors.js';

type BackendLoader = (url: string) => LockBackend | Promise<LockBackend>;

const REDIS_SCHEMES = ['redis', 'rediss'].flatMap((scheme) => [scheme, `${scheme}+sentinel`, `${scheme}+cluster`]);

/** Loaders by URL scheme. A backend's code and its driver package are only imported when a URL uses that scheme. */
const LOADERS: Readonly<Record<string, BackendLoader>> = {
  memory: loadMemory,
  sqlite: loadSqlite,
  postgres: loadPostgres,
  postgresql: loadPostgres,
  mysql: loadMysql,
  mariadb: loadMysql,
  zookeeper: loadZookeeper,
  cassandra: loadCassandra,
  ...Object.fromEntries(REDIS_SCHEMES.map((scheme) => [scheme, loadRedis])),
};

/**
 * Creates the backend for a URL.
 *
 * @throws LockOptionsError if the scheme is unknown, the driver is not installed, or the URL is malformed. The message
 * never includes the URL, which may contain a password.
 */
export async function loadBackend(url: string): Promise<LockBackend> {
  const scheme = /^([a-z][a-z0-9+.-]*):/i.exec(url)?.[1]?.toLowerCase();
  const supported = Object.keys(LOADERS).map((name) => `${name}:`);
  const load = scheme !== undefined && Object.hasOwn(LOADERS, scheme) ? LOADERS[scheme] : undefined;
  if (load) return await load(url);
  const problem = scheme === undefined ? 'is not a URL' : `has the unsupported URL scheme '${scheme.slice(0, 20)}:'`;
  throw new LockOptionsError('backend', `${problem}. Use a URL that starts with one of: ${supported.join(', ')}`);
}

async function loadSqlite(url: string): Promise<LockBackend> {
  return (await import('./sql/sqlite/sqlite.url.js')).openSqliteUrl(url);
}

// The backend modules below do not import their drivers. Each driver is imported here, directly inside a `try` block,
// because bundlers only tolerate an `import()` of a missing package in that position.

async function loadRedis(url: string): Promise<LockBackend> {
  const { openRedis } = await import('./redis/redis.options.js');
  return openRedis({ url }, await importIoredis());
}

async function importIoredis() {
  try {
    return await import('ioredis');
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'ioredis');
  }
}

async function loadPostgres(url: string): Promise<LockBackend> {
  const { openPostgres } = await import('./sql/postgres/postgres.options.js');
  return openPostgres({ url }, await importPg());
}

async function importPg() {
  try {
    return (await import('pg')).default;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'pg');
  }
}

async function loadMysql(url: string): Promise<LockBackend> {
  const { openMysql } = await import('./sql/mysql/mysql.options.js');
  return openMysql({ url }, await importMysql2());
}

async function importMysql2() {
  try {
    return (await import('mysql2')).default;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'mysql2');
  }
}

async function loadZookeeper(url: string): Promise<LockBackend> {
  const { openZookeeper } = await import('./zookeeper/zookeeper.options.js');
  return openZookeeper({ url }, await importZookeeperClientFactory());
}

async function importZookeeperClientFactory() {
  try {
    const { default: client } = await import('node-zookeeper-client');
    return client.createClient;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'node-zookeeper-client@1.1.3');
  }
}

async function loadCassandra(url: string): Promise<LockBackend> {
  const { openCassandra } = await import('./cassandra/cassandra.options.js');
  return openCassandra({ url }, await importCassandraDriver());
}

async function importCassandraDriver() {
  try {
    return (await import('cassandra-driver')).default;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'cassandra-driver');
  }
}

function loadMemory(url: string): LockBackend {
  const [matched, singleProcess] = /^memory:(?:\?(singleProcess=true))?$/i.exec(url) ?? [];
  if (matched !== undefined) return memory({ singleProcess: singleProcess !== undefined });
  throw new LockOptionsError('backend', 'is not a valid memory URL. Use `memory:` or `memory:?singleProcess=true`.');
}
