import type { TypeOrmModuleOptions } from '@nestjs/typeorm';
import libsql, { type Database } from 'libsql';
import { CreateFences1767225600001 } from 'nestjs-locked/typeorm';

/** Options for all databases. The migration creates the fence table; the demo runner runs it before a demo starts. */
const COMMON_OPTIONS = {
  autoLoadEntities: true,
  retryAttempts: 0,
  migrations: [CreateFences1767225600001],
  migrationsTableName: 'flash_sale_migrations',
};

/** Returns the TypeORM options for a database server, or for a SQLite file that several processes share. */
export function createDataSourceOptions(url: string): TypeOrmModuleOptions {
  const [scheme = ''] = url.split(':');
  if (scheme === 'sqlite') {
    return {
      ...COMMON_OPTIONS,
      type: 'better-sqlite3',
      // libsql has the same API as better-sqlite3, and needs no compiler to install.
      driver: libsql,
      database: url.replace(/^sqlite:(\/\/)?/, ''),
      enableWAL: true,
      prepareDatabase: (connection: Database) => {
        // Do not flush to disk on every COMMIT, like better-sqlite3's default. A power failure may lose the latest
        // orders.
        connection.exec('PRAGMA synchronous = NORMAL');
      },
      // The busy timeout, in ms. It is short because SQLite blocks the event loop while it waits. The transaction
      // helpers of nestjs-locked retry asynchronously instead.
      timeout: 5,
    };
  }
  return { ...COMMON_OPTIONS, type: scheme.startsWith('postgres') ? 'postgres' : 'mysql', url };
}
