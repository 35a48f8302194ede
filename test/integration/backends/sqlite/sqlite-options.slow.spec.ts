import { mkdir, open, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { DataSource, type DataSourceOptions } from 'typeorm';
import { postgres } from '../../../../lib/backends/sql/postgres/index.js';
import { sqlite } from '../../../../lib/backends/sql/sqlite/index.js';
import { openSqliteUrl } from '../../../../lib/backends/sql/sqlite/sqlite.url.js';
import { CreateLocks1767225600000, lockEntity, lockTableDdl, typeorm } from '../../../../lib/backends/typeorm/index.js';
import { SQLITE_DRIVER_NAMES, SQLITE_ENGINES, sqliteDriver } from '../../../support/clients/sqlite-engines.js';
import { LockFile, acquireOrFail, createAcquireRequest } from '../../../support/fixtures/sqlite-lock-file.js';

describe('sqlite: options', () => {
  const invalidCases: [description: string, create: () => unknown, option: string, message: RegExp][] = [
    ['an in-memory database', () => sqlite({ file: ':memory:' }), 'file', /memory\(\)/],
    [
      '`:memory:` with surrounding spaces, which are trimmed',
      () => sqlite({ file: ' :memory: ' }),
      'file',
      /memory\(\)/,
    ],
    ['a temporary database', () => sqlite({ file: '' }), 'file', /memory\(\)/],
    ['a `file` that is not a string', () => sqlite({ file: 7 as never }), 'file', /path/],
    ['a path with NUL', () => sqlite({ file: 'a\0b' }), 'file', /path/],
    ['missing options', () => sqlite(undefined as never), 'options', /object/],
    ['an unknown option', () => sqlite({ file: 'x.db', tabel: 'x' } as never), 'tabel', /unknown/],
    [
      'an unsupported `synchronous`',
      () => sqlite({ file: 'x.db', synchronous: 'off' as never }),
      'synchronous',
      /normal/,
    ],
    ['options without a DataSource', () => typeorm({} as never), 'dataSource', /DataSource of TypeORM.*postgres\(\)/],
    // @ts-expect-error: `typeorm()` takes only a DataSource
    ['a URL for typeorm()', () => typeorm({ url: 'sqlite:x' }), 'url', /unknown.*dataSource/],
    // @ts-expect-error: `typeorm()` takes only a DataSource
    ['the options of a DataSource', () => typeorm({ connection: {} }), 'connection', /unknown.*dataSource/],
    ['an invalid DataSource', () => typeorm({ dataSource: {} as never }), 'dataSource', /TypeORM/],
    [
      'a DataSource of an unsupported type',
      () => typeorm({ dataSource: createDataSource({ type: 'oracle' }) }),
      'dataSource',
      /oracle/,
    ],
    [
      'an option for database servers',
      () => typeorm({ dataSource: createDataSource({ type: 'better-sqlite3', database: 'x.db' }), poolSize: 3 }),
      'poolSize',
      /unknown/,
    ],
    ['an in-memory DataSource', () => typeorm({ dataSource: createInMemoryDataSource() }), 'dataSource', /memory\(\)/],
    ['a URL with a host', () => openSqliteUrl('sqlite://host/x.db'), 'url', /host/],
    ['a URL with an unknown parameter', () => openSqliteUrl('sqlite:x.db?mode=memory'), 'mode', /unknown/],
    ['an in-memory URL', () => openSqliteUrl('sqlite::memory:'), 'file', /memory\(\)/],
    ['a URL with invalid percent-encoding', () => openSqliteUrl('sqlite:100%.db'), 'url', /%25/],
  ];

  it.each(invalidCases)('rejects %s', (_case, create, option, message) => {
    expect(create).toThrow(optionsError(option, message));
  });

  it('does not echo the password of a rejected URL', () => {
    const create = (): unknown => typeorm({ url: 'mysql://shop:secret@db/locks' } as never);
    expect(create).toThrow(optionsError('url', /^(?!.*secret)/s));
  });

  it.each(['', '1a', 'a b', 'a"b', "a'; DROP TABLE x; --", 'ä', 'a.b', 'x'.repeat(64), 7, null])(
    'rejects the table name %j in every API that takes one',
    (name) => {
      const table = name as string;
      for (const create of [
        () => sqlite({ file: 'x.db', table }),
        () => openSqliteUrl('sqlite:x.db', { table }),
        () => openSqliteUrl(`sqlite:x.db?table=${encodeURIComponent(String(name))}x y`),
        () => typeorm({ dataSource: createDataSource({ type: 'better-sqlite3', database: 'x.db' }), table }),
        () => lockEntity('better-sqlite3', table),
        () => lockEntity('postgres', table),
        () => lockTableDdl('better-sqlite3', table),
        () => lockTableDdl('mariadb', table),
        () => postgres({ url: 'postgres://db/shop', table }),
        () => typeorm({ dataSource: createDataSource({ type: 'mysql' }), table }),
      ]) {
        expect(create).toThrow(optionsError('table', /letters/));
      }
    },
  );

  it('accepts relative and absolute URLs, `table` and `synchronous`', async () => {
    const file = await LockFile.create();
    const backends = [
      openSqliteUrl(`sqlite:${file.path}?table=own&synchronous=full`),
      openSqliteUrl(`sqlite://${file.path}`, { table: 'own' }),
      openSqliteUrl(`sqlite:${relative(process.cwd(), file.path)}`, { table: 'own' }),
      sqlite({ file: file.path, table: 'own' }),
    ];
    await acquireOrFail(backends[0]!);
    for (const other of backends.slice(1))
      expect(await other.acquire(createAcquireRequest())).toMatchObject({ busy: true });
    for (const backend of backends) await backend.close?.();
    await file.remove();
  });
});

describe.each(SQLITE_ENGINES)('sqlite on %s: an unusable file', (engine) => {
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
  });

  afterEach(() => file.remove());

  const unusableFiles: [description: string, arrange: () => Promise<string>, message: RegExp][] = [
    ['a missing folder', async () => join(file.folder, 'no', 'locks.db'), /folder of the lock file does not exist/],
    ['a path that is a folder', async () => file.folder, /cannot be opened/],
    ['a damaged file', createDamagedFile, /damaged/],
    [
      'a file that is not a database',
      () => createTextFile('This is no database. '.repeat(99)),
      /not a SQLite database/,
    ],
    ['a table with the wrong columns', () => createFileWithTable('CREATE TABLE nestjs_locked (x)'), /SQLITE_ERROR/],
  ];

  it.each(unusableFiles)('reports %s as a permanent error that was not applied', async (_case, arrange, message) => {
    const backend = file.openAt(await arrange());
    const expected = { code: 'LOCK_BACKEND', outcome: 'not-applied', transient: false };
    await expect(backend.ping()).rejects.toMatchObject({ ...expected, message: expect.stringMatching(message) });
    await expect(backend.acquire(createAcquireRequest())).rejects.toMatchObject({
      ...expected,
      key: 'order',
      backend: 'sqlite',
    });
    await backend.close?.();
  });

  it('does not create a missing folder', async () => {
    const backend = file.openAt(join(file.folder, 'no', 'locks.db'));
    await expect(backend.ping()).rejects.toThrow(/folder of the lock file does not exist/);
    await mkdir(join(file.folder, 'no'));
    await backend.ping();
    await backend.close?.();
  });

  it('throws if rows cannot be written', async () => {
    await file.open().ping();
    file.execute("CREATE TRIGGER full BEFORE INSERT ON nestjs_locked BEGIN SELECT RAISE(ABORT, 'no'); END");
    await expect(file.open().acquire(createAcquireRequest())).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      outcome: 'not-applied',
    });
  });

  async function createTextFile(text: string): Promise<string> {
    await writeFile(file.path, text);
    return file.path;
  }

  async function createDamagedFile(): Promise<string> {
    file.execute('CREATE TABLE a (x)');
    const handle = await open(file.path, 'r+');
    await handle.write(Buffer.alloc(2048, 0xee), 0, 2048, 100);
    await handle.close();
    return file.path;
  }

  async function createFileWithTable(ddl: string): Promise<string> {
    file.execute(ddl);
    return file.path;
  }
});

describe.each(SQLITE_DRIVER_NAMES)("sqlite on %s: the application's own DataSource", (engine) => {
  const driver = sqliteDriver(engine);
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
  });

  afterEach(() => file.remove());

  it("stores locks in the DataSource's file, outside its transactions", async () => {
    const dataSource = createDataSource({ type: 'better-sqlite3', database: file.path, driver, enableWAL: true });
    await dataSource.initialize();
    const backend = typeorm({ dataSource, table: 'app_locks' });
    await backend.ping();
    const hold = await dataSource.transaction(async (manager) => {
      await manager.query('SELECT 1');
      return await acquireOrFail(backend);
    });
    const rolledBack = dataSource.transaction(async (manager) => {
      await manager.query('SELECT count(*) FROM app_locks');
      expect(await hold.release({ used: 1 })).toBe(true);
      throw new Error('roll back');
    });
    await expect(rolledBack).rejects.toThrow('roll back');
    expect(await hold.renew?.(1000)).toBe(false);

    await backend.close?.();
    expect(await dataSource.query('SELECT name, owner FROM app_locks')).toEqual([{ name: 'order', owner: null }]);
    await dataSource.destroy();
  });

  it('provides a migration for the table, and an entity that matches its DDL', async () => {
    const dataSource = createDataSource({
      type: 'better-sqlite3',
      database: file.path,
      driver,
      entities: [lockEntity('better-sqlite3')],
      migrations: [CreateLocks1767225600000],
    });
    await dataSource.initialize();
    await dataSource.runMigrations();
    expect((await dataSource.driver.createSchemaBuilder().log()).upQueries).toEqual([]);

    const hold = await acquireOrFail(file.open());
    const row = await dataSource.getRepository(lockEntity('better-sqlite3')).findOneByOrFail({ name: 'order' });
    expect(BigInt(row.firstToken)).toBe(hold.first);

    await dataSource.undoLastMigration();
    expect(await dataSource.query("SELECT 1 FROM sqlite_master WHERE name = 'nestjs_locked'")).toEqual([]);
    await dataSource.destroy();
  });
});

function optionsError(option: string, message: RegExp): Error {
  return expect.objectContaining({ code: 'LOCK_OPTIONS', option, message: expect.stringMatching(message) }) as Error;
}

function createDataSource(options: Partial<DataSourceOptions>): DataSource {
  if (options.type === 'better-sqlite3')
    return new DataSource({ driver: sqliteDriver(), ...options } as DataSourceOptions);
  // The DataSource constructor throws if the driver is not installed. The backend reads only the type.
  return { options } as DataSource;
}

function createInMemoryDataSource(): DataSource {
  return createDataSource({ type: 'better-sqlite3', database: ':memory:' });
}
