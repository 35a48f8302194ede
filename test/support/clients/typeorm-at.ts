import { DataSource, type DataSourceOptions } from 'typeorm';
import type { ServerOwnOptions } from '../../../lib/backends/sql/config/server.options.js';
import { parseServerUrl } from '../../../lib/backends/sql/config/sql.url.js';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import type { LockBackend } from '../../../lib/core/index.js';

export interface UrlOptions extends ServerOwnOptions {
  readonly url: string;
}

/**
 * Creates a `typeorm()` backend with a DataSource for the URL of a PostgreSQL, MySQL or MariaDB server. The URL may have
 * the parameters of `postgres()` and `mysql()`, which TypeORM does not understand.
 */
export function typeormAt({ url, ...options }: UrlOptions): LockBackend {
  const parsed = parseServerUrl(url);
  if (!parsed) throw new Error('Expected the URL of a PostgreSQL, MySQL or MariaDB server.');
  const { host, port, user: username, password, database, ssl, ...extra } = parsed.driverOptions;
  const connection = { type: parsed.engine, host, port, username, password, database, ssl, extra };
  return typeorm({ dataSource: new DataSource(connection as DataSourceOptions), ...parsed.backendOptions, ...options });
}
