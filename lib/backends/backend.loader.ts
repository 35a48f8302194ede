import { memory } from './memory/index.js';
import type { LockBackend } from '../core/contract/backend.js';
import { throwDriverLoadError } from '../core/backend/driver-package.js';
import { LockOptionsError } from '../core/contract/errors.js';

type Load = (url: string) => LockBackend | Promise<LockBackend>;

const REDIS = ['redis', 'rediss'].flatMap((scheme) => [scheme, `${scheme}+sentinel`, `${scheme}+cluster`]);

/** By scheme. A store's code, and the packages it needs, are loaded only when it is asked for. */
const LOADERS: Readonly<Record<string, Load>> = {
  memory: memoryOf,
  sqlite: sqliteOf,
  postgres: postgresOf,
  postgresql: postgresOf,
  mysql: mysqlOf,
  mariadb: mysqlOf,
  zookeeper: zookeeperOf,
  ...Object.fromEntries(REDIS.map((scheme) => [scheme, redisOf])),
};

/**
 * The backend for a URL.
 *
 * @throws LockOptionsError when the store is unknown, its packages are not installed, or the URL is malformed; it never
 *   contains the URL, which may carry a password
 */
export async function loadBackend(url: string): Promise<LockBackend> {
  const scheme = /^([a-z][a-z0-9+.-]*):/i.exec(url)?.[1]?.toLowerCase();
  const known = Object.keys(LOADERS).map((name) => `${name}:`);
  const load = scheme !== undefined && Object.hasOwn(LOADERS, scheme) ? LOADERS[scheme] : undefined;
  if (load) return await load(url);
  const given = scheme === undefined ? 'is no URL' : `begins with ${scheme.slice(0, 20)}:, which is not supported`;
  throw new LockOptionsError('backend', `${given}. Known are ${known.join(', ')}`);
}

async function sqliteOf(url: string): Promise<LockBackend> {
  return (await import('./sql/sqlite/sqlite.url.js')).openSqliteUrl(url);
}

// The code of a store is loaded without its driver, which is loaded here: bundlers let an `import()` of a package that is missing
// pass where it stands in a `try` block.

async function redisOf(url: string): Promise<LockBackend> {
  const { openRedis } = await import('./redis/redis.options.js');
  return openRedis({ url }, await ioredis());
}

async function ioredis() {
  try {
    return await import('ioredis');
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'ioredis');
  }
}

async function postgresOf(url: string): Promise<LockBackend> {
  const { openPostgres } = await import('./sql/postgres/postgres.options.js');
  return openPostgres({ url }, await pg());
}

async function pg() {
  try {
    return (await import('pg')).default;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'pg');
  }
}

async function mysqlOf(url: string): Promise<LockBackend> {
  const { openMysql } = await import('./sql/mysql/mysql.options.js');
  return openMysql({ url }, await mysql2());
}

async function mysql2() {
  try {
    return (await import('mysql2')).default;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'mysql2');
  }
}

async function zookeeperOf(url: string): Promise<LockBackend> {
  const { openZookeeper } = await import('./zookeeper/zookeeper.options.js');
  return openZookeeper({ url }, await createZookeeperClient());
}

async function createZookeeperClient() {
  try {
    const { default: client } = await import('node-zookeeper-client');
    return client.createClient;
  } catch (cause) {
    return throwDriverLoadError(cause, 'backend', 'node-zookeeper-client@1.1.3');
  }
}

function memoryOf(url: string): LockBackend {
  const [matched, singleProcess] = /^memory:(?:\?(singleProcess=true))?$/i.exec(url) ?? [];
  if (matched !== undefined) return memory({ singleProcess: singleProcess !== undefined });
  throw new LockOptionsError('backend', 'must be `memory:` or `memory:?singleProcess=true`.');
}
