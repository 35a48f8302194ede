import type { DataSource } from 'typeorm';
import { parseOnWarning } from '../../core/backend/backend-warnings.js';
import type { LockBackend } from '../../core/contract/backend.js';
import { assertKnownOptions, parseString } from '../../core/contract/option-checks.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { validateTableName } from '../../sql-common/table-name.js';
import {
  createServerDialect,
  mergeUrlOptions,
  SERVER_SETTINGS,
  type ServerOwnOptions,
} from '../sql/config/server.options.js';
import { SqlBackend } from '../sql/sql.backend.js';
import { parseServerUrl, URL_FORMS } from '../sql/config/sql.url.js';
import { validateFilePath } from '../sql/sqlite/sqlite.options.js';
import { openSqliteUrl } from '../sql/sqlite/sqlite.url.js';
import { SqliteDialect } from '../sql/sqlite/sqlite.dialect.js';
import type { DataSourceClass } from './load-typeorm.js';
import { warnIfUrlIsNotMaster } from './replication-url.js';
import { toDataSourceOptions, type ServerOptions, createTypeOrmServer } from './server.pools.js';
import { createDataSourceEngine, type SqliteDataSourceOptions } from './sqlite.engine.js';

/** Options for `typeorm()`. Set exactly one of `dataSource`, `connection` and `url`. */
export type TypeOrmOptions = ServerOwnOptions &
  (
    | {
        /**
         * The application's DataSource, which does not need to be initialised. The backend only copies its options, and
         * opens dedicated connections to the same database. Locks therefore do not share the application's pool, and do
         * not roll back with its transactions. A SQLite file is permanently switched to WAL mode.
         */
        readonly dataSource: DataSource;
      }
    | {
        /**
         * TypeORM DataSource options. Settings that are unrelated to the connection, such as entities and migrations,
         * are ignored.
         */
        readonly connection: ServerOptions;
      }
    | {
        /**
         * A connection URL. Backend options such as `table` can go in the query string.
         *
         * - `postgres://user:password@host:5432/database`, `mysql://…` or `mariadb://…`. Add `?sslmode=require` for
         *   TLS.
         * - `sqlite:./locks.db` or `sqlite:/var/lib/shop/locks.db`, optionally with `?synchronous=full`.
         */
        readonly url: string;
      }
  );

const SOURCE_OPTIONS = ['dataSource', 'connection', 'url'];
const SERVER_TYPES: readonly unknown[] = ['postgres', 'mysql', 'mariadb'];
const SUPPORTED_DATABASES_HINT = 'Use PostgreSQL, MySQL, MariaDB or SQLite (better-sqlite3).';

/** Implements `typeorm()` for an already loaded TypeORM. */
export function openTypeOrm(options: TypeOrmOptions, DataSource: DataSourceClass): LockBackend {
  assertKnownOptions(options, [...SOURCE_OPTIONS, ...SERVER_SETTINGS, 'credentials', 'onWarning']);
  const values = options as unknown as ServerOwnOptions & Readonly<Record<string, unknown>>;
  const [source, ...extraSources] = SOURCE_OPTIONS.filter((name) => values[name] !== undefined);

  if (source === undefined) {
    throw new LockOptionsError(
      'dataSource',
      'is missing. Set one of `dataSource`, `connection` and `url`. If the value comes from an environment variable, check that the variable is set.',
    );
  }

  if (extraSources.length > 0) {
    throw new LockOptionsError(
      'dataSource',
      'and the options `connection` and `url` are alternatives. Set only one of the three.',
    );
  }

  const { dataSource, connection, url, ...backendOptions } = values;
  if (source === 'url') return openFromUrl(url, backendOptions, DataSource);
  const dataSourceOptions =
    source === 'dataSource' ? (Object(dataSource) as { options?: unknown }).options : connection;
  return openFromOptions(dataSourceOptions, backendOptions, source, DataSource);
}

function openFromOptions(
  options: unknown,
  backendOptions: ServerOwnOptions,
  source: string,
  DataSource: DataSourceClass,
): LockBackend {
  const { type, database } = Object(options) as Record<string, unknown>;

  if (typeof type !== 'string') {
    throw new LockOptionsError(
      source,
      'has no TypeORM database `type`. Pass a DataSource as `dataSource`, or DataSource options as `connection`.',
    );
  }

  if (SERVER_TYPES.includes(type)) {
    const server = createTypeOrmServer(options as ServerOptions, DataSource);
    warnIfUrlIsNotMaster(options as ServerOptions, parseOnWarning(backendOptions.onWarning));
    const { schema } = options as { readonly schema?: string };
    const ownSchema = backendOptions.schema === '' ? undefined : backendOptions.schema;
    const withSchema =
      server.engine === 'postgres' ? { ...backendOptions, schema: ownSchema ?? schema } : backendOptions;
    return new SqlBackend(createServerDialect(server, withSchema));
  }

  if (type !== 'better-sqlite3') {
    throw new LockOptionsError(source, `has the unsupported database type '${type}'. ${SUPPORTED_DATABASES_HINT}`);
  }

  assertKnownOptions(backendOptions, ['table']);
  const dialect = new SqliteDialect({
    file: validateFilePath(database, source),
    table: validateTableName(backendOptions.table),
    synchronous: 'normal',
    engine: () => createDataSourceEngine(options as SqliteDataSourceOptions, DataSource),
  });
  return new SqlBackend(dialect);
}

function openFromUrl(given: unknown, backendOptions: ServerOwnOptions, DataSource: DataSourceClass): LockBackend {
  const url = parseString('url', given).trim();
  const parsed = parseServerUrl(url);

  if (parsed) {
    const server = createTypeOrmServer(toDataSourceOptions(parsed), DataSource);
    return new SqlBackend(createServerDialect(server, mergeUrlOptions(parsed.backendOptions, backendOptions)));
  }

  if (/^sqlite:/i.test(url)) return openSqliteUrl(url, backendOptions);
  // Report only the scheme, because the URL may contain a password.
  const [, scheme] = /^([a-z][a-z0-9+.-]*):/i.exec(url) ?? [];
  throw new LockOptionsError(
    'url',
    scheme === undefined
      ? `is not a valid URL. Use one of these forms: ${URL_FORMS}.`
      : `has the unsupported scheme '${scheme}:'. ${SUPPORTED_DATABASES_HINT}`,
  );
}
