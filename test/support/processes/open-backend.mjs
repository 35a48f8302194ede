/** Creates the backend for a URL, and its SQL table if it needs one. For the child processes of specs. */
export async function openBackend(url) {
  switch (/^[\w+-]+:/.exec(url)?.[0]) {
    // Forces the libsql driver, even if better-sqlite3 is installed.
    case 'libsql:': {
      const connection = { type: 'better-sqlite3', database: url.slice('libsql:'.length) };
      const { default: driver } = await import('libsql');
      return (await import('nestjs-locked/typeorm')).typeorm({ connection: { ...connection, driver } });
    }
    // Forces Node's built-in SQLite, even if a driver is installed.
    case 'node-sqlite:':
      process.env.HIDDEN = 'better-sqlite3 libsql';
      await import('./hide-packages.mjs');
      return (await import('nestjs-locked/sqlite')).sqlite({ file: url.slice('node-sqlite:'.length) });
    case 'redis:':
    case 'redis+sentinel:':
    case 'redis+cluster:':
    case 'rediss+cluster:':
      return (await import('nestjs-locked/redis')).redis({ url });
    case 'zookeeper:':
      return (await import('nestjs-locked/zookeeper')).zookeeper({ url });
    case 'mongodb:':
      return (await import('nestjs-locked/mongodb')).mongodb({ url });
    case 'cassandra:':
      return (await import('nestjs-locked/cassandra')).cassandra({ url });
    case 'sqlite:':
      return await openSqlBackend('sqlite', { file: url.slice('sqlite:'.length) }, url);
    case 'postgres:':
      return await openSqlBackend('postgres', { url, createTable: true }, url);
    default:
      return await openSqlBackend('mysql', { url, createTable: true }, url);
  }
}

async function openSqlBackend(name, options, url) {
  try {
    return (await import(`nestjs-locked/${name}`))[name](options);
  } catch (error) {
    // Specs also run version 0.1.0, which supports SQL databases only through TypeORM.
    if (error.code !== 'ERR_PACKAGE_PATH_NOT_EXPORTED') throw error;
    return (await import('nestjs-locked/typeorm')).typeorm({ url });
  }
}
