import type { DataSource } from 'typeorm';
import type { LockBackend } from '../../core/contract/backend.js';
import { assertKnownOptions } from '../../core/contract/known-options.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { validateTableName } from '../../sql-common/table-name.js';
import { createServerDialect, SERVER_SETTINGS, type ServerOwnOptions } from '../sql/config/server.options.js';
import { SqlBackend } from '../sql/sql.backend.js';
import { parseServerUrl, URL_FORMS } from '../sql/config/sql.url.js';
import { validateFilePath } from '../sql/sqlite/sqlite.options.js';
import { openSqliteUrl } from '../sql/sqlite/sqlite.url.js';
import { SqliteDialect } from '../sql/sqlite/sqlite.dialect.js';
import type { DataSourceClass } from './load-typeorm.js';
import { toDataSourceOptions, type ServerOptions, createTypeOrmServer } from './server.pools.js';
import { createDataSourceEngine, type SqliteDataSourceOptions } from './sqlite.engine.js';

export type TypeOrmOptions = ServerOwnOptions &
  (
    | {
        /**
         * Locks in the application's database, over connections of our own to it: a lock must not wait for, or roll back
         * with, the application's transactions, nor for a free connection of its pool. The DataSource is only read, and
         * need not be initialised. A SQLite file is switched to WAL for good.
         */
        readonly dataSource: DataSource;
      }
    | {
        /** Options of a DataSource, of which only those count that say how to reach the server. */
        readonly connection: ServerOptions;
      }
    | {
        /**
         * `postgres://user:password@host:5432/database`, `mysql://…`, `mariadb://…`, with our options in its query and
         * `?sslmode=require` for TLS; `sqlite:./locks.db`, `sqlite:/var/lib/shop/locks.db`, optionally `?synchronous=full`.
         */
        readonly url: string;
      }
  );

const SOURCES = ['dataSource', 'connection', 'url'];
const SERVERS: readonly unknown[] = ['postgres', 'mysql', 'mariadb'];
const SUPPORTED = 'Supported are PostgreSQL, MySQL, MariaDB and SQLite (better-sqlite3).';

/** Does what `typeorm()` promises. */
export function openTypeOrm(options: TypeOrmOptions, DataSource: DataSourceClass): LockBackend {
  assertKnownOptions(options, [...SOURCES, ...SERVER_SETTINGS, 'onWarning']);
  const given = options as unknown as ServerOwnOptions & Readonly<Record<string, unknown>>;
  const [source, ...more] = SOURCES.filter((name) => given[name] !== undefined);
  if (source === undefined || more.length > 0) {
    throw new LockOptionsError('dataSource', 'or `connection` or `url` must be given, and only one of them.');
  }
  const { dataSource, connection, url, ...own } = given;
  if (source === 'url') return fromUrl(url, own, DataSource);
  const described = source === 'dataSource' ? (Object(dataSource) as { options?: unknown }).options : connection;
  return fromOptions(described, own, source, DataSource);
}

function fromOptions(
  options: unknown,
  own: ServerOwnOptions,
  source: string,
  DataSource: DataSourceClass,
): LockBackend {
  const { type, database } = Object(options) as Record<string, unknown>;
  if (typeof type !== 'string') throw new LockOptionsError(source, 'must be of TypeORM.');
  if (SERVERS.includes(type)) {
    const server = createTypeOrmServer(options as ServerOptions, DataSource);
    const { schema } = options as { readonly schema?: string };
    const inSchema = server.engine === 'postgres' ? { ...own, schema: own.schema ?? schema } : own;
    return new SqlBackend(createServerDialect(server, inSchema));
  }
  if (type !== 'better-sqlite3') throw new LockOptionsError(source, `is for ${type}. ${SUPPORTED}`);
  assertKnownOptions(own, ['table']);
  const dialect = new SqliteDialect({
    file: validateFilePath(database, source),
    table: validateTableName(own.table),
    synchronous: 'normal',
    engine: () => createDataSourceEngine(options as SqliteDataSourceOptions, DataSource),
  });
  return new SqlBackend(dialect);
}

function fromUrl(url: unknown, own: ServerOwnOptions, DataSource: DataSourceClass): LockBackend {
  if (typeof url !== 'string') throw new LockOptionsError('url', 'must be a string.');
  const read = parseServerUrl(url);
  if (read)
    return new SqlBackend(
      createServerDialect(createTypeOrmServer(toDataSourceOptions(read), DataSource), {
        ...read.backendOptions,
        ...own,
      }),
    );
  if (/^sqlite:/i.test(url)) return openSqliteUrl(url, own);
  // Not the URL itself: it may carry a password.
  const [, scheme] = /^([a-z][a-z0-9+.-]*):/i.exec(url) ?? [];
  throw new LockOptionsError(
    'url',
    scheme === undefined ? `is no URL. The forms are ${URL_FORMS}.` : `begins with ${scheme}:. ${SUPPORTED}`,
  );
}
