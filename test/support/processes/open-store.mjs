/** The store of a URL, with its table, if it needs one: for processes that specs start. */
export async function openStore(url) {
  switch (/^[\w+-]+:/.exec(url)?.[0]) {
    // The SQLite store on this driver, also where better-sqlite3 is installed.
    case 'libsql:': {
      const connection = { type: 'better-sqlite3', database: url.slice('libsql:'.length) };
      const { default: driver } = await import('libsql');
      return (await import('nestjs-locked/typeorm')).typeorm({ connection: { ...connection, driver } });
    }
    // The SQLite store on the engine in Node, also where another one is installed.
    case 'node-sqlite:': {
      const store = '../../../dist/lib/backends/sql';
      const { SqlBackend } = await import(`${store}/sql.backend.js`);
      const { SqliteDialect } = await import(`${store}/sqlite/sqlite.dialect.js`);
      const { nodeSqlite: engine } = await import(`${store}/sqlite/engines/node-sqlite.engine.js`);
      const file = url.slice('node-sqlite:'.length);
      return new SqlBackend(new SqliteDialect({ file, table: 'nestjs_locked', synchronous: 'normal', engine }));
    }
    case 'redis:':
    case 'rediss+cluster:':
      return (await import('nestjs-locked/redis')).redis({ url });
    case 'zookeeper:':
      return (await import('nestjs-locked/zookeeper')).zookeeper({ url });
    case 'sqlite:':
      return await sqlStore('sqlite', { file: url.slice('sqlite:'.length) }, url);
    case 'postgres:':
      return await sqlStore('postgres', { url, createTable: true }, url);
    default:
      return await sqlStore('mysql', { url, createTable: true }, url);
  }
}

async function sqlStore(name, options, url) {
  try {
    return (await import(`nestjs-locked/${name}`))[name](options);
  } catch (error) {
    // Version 0.1.0, which specs run beside this one, knows them through TypeORM only.
    if (error.code !== 'ERR_PACKAGE_PATH_NOT_EXPORTED') throw error;
    return (await import('nestjs-locked/typeorm')).typeorm({ url });
  }
}
