import { inspect } from 'node:util';
import { DataSource, type DataSourceOptions } from 'typeorm';
import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import {
  CreateLocks1767225600000,
  lockEntity,
  lockTableDdl,
  typeorm,
  type TypeOrmOptions,
} from '../../../../lib/backends/typeorm/index.js';
import { Locker } from '../../../../lib/core/index.js';
import { typeormAt, type UrlOptions } from '../../../support/clients/typeorm-at.js';
import { acquireOrFail, createAcquireRequest } from '../../../support/fixtures/sqlite-lock-file.js';
import { type Engine, SqlFixture } from '../../../support/fixtures/sql.fixture.js';

describe.each<Engine>(['postgres', 'mariadb'])('%s: configuration', (engine) => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);

  afterAll(() => fixture.stop());

  const toDataSourceOptions = (url: string): DataSourceOptions => ({ type: engine, url });

  /** Runs the callback with a new backend, and always closes the backend afterwards. */
  async function withBackend<T>(
    options: UrlOptions | TypeOrmOptions,
    work: (backend: ReturnType<typeof typeorm>) => Promise<T>,
  ): Promise<T> {
    const backend = 'url' in options ? typeormAt(options) : typeorm(options);
    try {
      return await work(backend);
    } finally {
      await backend.close?.();
    }
  }

  it('uses the same locks as the backend for a URL, whether the DataSource has a URL or its parts', async () => {
    const { url } = fixture.server;
    const { hostname: host, port, username, password } = new URL(url);
    const connection = { type: engine, host, port: Number(port), username, password, database: 'locked' } as const;
    const dataSource = new DataSource(toDataSourceOptions(url));
    const one = await loadBackend(url);
    try {
      const hold = await acquireOrFail(one, { key: 'same' });
      for (const other of [dataSource, new DataSource(connection)]) {
        await withBackend({ dataSource: other }, async (two) => {
          expect(await two.acquire(createAcquireRequest({ key: 'same' }))).toMatchObject({ busy: true });
        });
      }
      expect(await hold.release({ used: 1 })).toBe(true);
    } finally {
      await one.close?.();
    }
    expect(dataSource.isInitialized).toBe(false);
  });

  it("uses neither the transaction nor the connections of the application's DataSource", async () => {
    const dataSource = new DataSource({ ...toDataSourceOptions(fixture.server.url), poolSize: 1 } as DataSourceOptions);
    await dataSource.initialize();
    const locker = new Locker(typeorm({ dataSource }), { wait: '5s' });
    // The transaction occupies the DataSource's only connection, and is rolled back.
    const work = dataSource.transaction(async (manager) => {
      await manager.query('SELECT 1');
      const lease = await locker.acquire('nested');
      expect(await fixture.getToken('nested')).toBe(lease.token);
      await lease.release();
      throw new Error('roll back');
    });
    await expect(work).rejects.toThrow('roll back');
    expect((await fixture.row('nested'))['name']).toBeDefined();
    await locker.close();
    await dataSource.destroy();
  });

  it('creates the table only with `createTable` and the necessary privilege', async () => {
    const missing = { url: `${fixture.server.url}?table=other_locks` };
    const permanentError = { code: 'LOCK_BACKEND', outcome: 'not-applied', transient: false };
    await withBackend(missing, (backend) =>
      expect(backend.ping()).rejects.toMatchObject({
        ...permanentError,
        message: expect.stringMatching(/does not exist.*createTable|may not use/),
      }),
    );
    await withBackend({ url: `${fixture.server.url}?table=other_locks&createTable=true` }, (backend) =>
      expect(backend.ping()).rejects.toMatchObject({
        ...permanentError,
        message: expect.stringMatching(/may not create it/),
      }),
    );
    const withCreateTable = { url: fixture.server.adminUrl, table: 'other_locks', createTable: true };
    await Promise.all(
      ['a', 'b', 'c'].map((key) => withBackend(withCreateTable, (backend) => acquireOrFail(backend, { key }))),
    );
    await withBackend({ url: fixture.server.adminUrl, table: 'other_locks' }, (backend) => backend.ping());
    // The CREATE privilege is not needed if the table exists.
    await withBackend({ url: fixture.server.url, createTable: true }, (backend) => backend.ping());
  });

  it.each(['INSERT', 'UPDATE', 'DELETE'])('reports a missing %s privilege at startup', async (privilege) => {
    await fixture.sql(`REVOKE ${privilege} ON nestjs_locked FROM locker`);
    try {
      await withBackend({ url: fixture.server.url }, (backend) =>
        expect(backend.ping()).rejects.toMatchObject({
          code: 'LOCK_BACKEND',
          transient: false,
          message: expect.stringMatching(/SELECT, INSERT, UPDATE and DELETE/),
        }),
      );
    } finally {
      await fixture.sql(`GRANT ${privilege} ON nestjs_locked TO locker`);
    }
  });

  it.each([
    ['a wrong password', (url: URL) => (url.password = 'canary'), /credentials/, false],
    ['an unknown database', (url: URL) => (url.pathname = '/canary'), /does not exist|credentials/, false],
    ['a closed port', (url: URL) => (url.port = '1'), /cannot be reached/, true],
    ['a server without the required TLS', (url: URL) => (url.search = '?sslmode=no-verify'), /TLS/, false],
  ])('reports %s without exposing the password', async (_case, misconfigure, message, transient) => {
    const url = new URL(fixture.server.url);
    url.password = 'canary';
    if (misconfigure(url) !== 'canary') url.password = new URL(fixture.server.url).password;
    const backend = typeormAt({ url: url.href });
    const error: unknown = await backend.ping().catch((caught: unknown) => caught);
    expect(error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied', transient });
    expect((error as Error).message).toMatch(message);
    for (const output of [
      inspect(error, { depth: 9, showHidden: true }),
      JSON.stringify(error),
      inspect(backend, { depth: 9 }),
    ]) {
      expect(output).not.toContain(decodeURIComponent(url.password));
    }
    await backend.close?.();
  });

  it('provides a migration for the table, and an entity that matches its DDL', async () => {
    await fixture.sql('DROP TABLE IF EXISTS nestjs_locked');
    const dataSource = new DataSource({
      ...toDataSourceOptions(fixture.server.adminUrl),
      entities: [lockEntity(engine)],
      migrations: [CreateLocks1767225600000],
    });
    await dataSource.initialize();
    try {
      await dataSource.runMigrations();
      expect((await dataSource.driver.createSchemaBuilder().log()).upQueries).toEqual([]);
      await withBackend({ dataSource }, async (backend) => {
        const hold = await acquireOrFail(backend, { key: 'migrated' });
        const row = await dataSource.getRepository(lockEntity(engine)).findOneByOrFail({});
        expect(BigInt(row.firstToken)).toBe(hold.first);
        expect(String(row.name)).toBe('migrated');
      });
      await dataSource.undoLastMigration();
      await withBackend({ url: fixture.server.adminUrl }, (backend) =>
        expect(backend.ping()).rejects.toThrow(/does not exist/),
      );
    } finally {
      await dataSource.destroy();
      await fixture.server.createTable(lockTableDdl(engine), 'nestjs_locked');
    }
  });

  it('is not reopened by a call that started before close()', async () => {
    const proxy = await fixture.proxy();
    const backend = typeormAt({ url: proxy.url });
    proxy.refuse();
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const rejection = expect(backend.ping()).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied' });
    await backend.close?.();
    await proxy.heal();
    await rejection;
    // A later call reopens it.
    await backend.ping();
    await backend.close?.();
  });

  it('keeps tokens increasing after the table is truncated', async () => {
    const locker = fixture.locker();
    const before = await locker.using('truncated', (lease) => lease.token);
    await fixture.sql('TRUNCATE TABLE nestjs_locked');
    expect(await locker.using('truncated', (lease) => lease.token)).toBeGreaterThan(before);
  });

  if (engine !== 'mariadb') return;

  it('warns if the server can lose its latest grants in a crash', async () => {
    await fixture.sql('SET GLOBAL innodb_flush_log_at_trx_commit = 2');
    const warnings: string[] = [];
    await withBackend({ url: fixture.server.url, onWarning: (message) => warnings.push(message) }, (backend) =>
      backend.ping(),
    );
    await fixture.sql('SET GLOBAL innodb_flush_log_at_trx_commit = 1');
    expect(warnings).toEqual([expect.stringMatching(/crash, the latest grants can be lost/)]);
  });
});

describe('mariadb: charsets', () => {
  it("treats a key as the same bytes regardless of the connection's charset", async () => {
    const fixture = await SqlFixture.start('mariadb');
    try {
      const { hostname: host, port, username, password } = new URL(fixture.server.url);
      const connection = { type: 'mariadb', host, port: Number(port), username, password, database: 'locked' } as const;
      const [one, two] = [
        typeorm({ dataSource: new DataSource(connection) }),
        typeorm({ dataSource: new DataSource({ ...connection, charset: 'latin1' }) }),
      ];
      await acquireOrFail(one, { key: 'café' });
      expect(await two.acquire(createAcquireRequest({ key: 'café' }))).toMatchObject({ busy: true });
      for (const backend of [one, two]) await backend.close?.();
    } finally {
      await fixture.stop();
    }
  }, 60_000);
});

describe('postgres: schemas', () => {
  it("uses the `schema` option, or else the DataSource's schema", async () => {
    const fixture = await SqlFixture.start('postgres');
    try {
      await fixture.sql('CREATE SCHEMA shop');
      const { adminUrl: url } = fixture.server;
      const options = [
        { dataSource: new DataSource({ type: 'postgres', url }), schema: 'shop', createTable: true },
        { dataSource: new DataSource({ type: 'postgres', url, schema: 'shop' }) },
      ];
      for (const backendOptions of options) {
        const backend = typeorm(backendOptions);
        const hold = await acquireOrFail(backend);
        expect(await fixture.sql('SELECT owner FROM shop.nestjs_locked WHERE owner IS NOT NULL')).toHaveLength(1);
        await hold.release({ used: 1 });
        await backend.close?.();
      }
      expect(await fixture.count('true')).toBe(0);
    } finally {
      await fixture.stop();
    }
  }, 60_000);
});
