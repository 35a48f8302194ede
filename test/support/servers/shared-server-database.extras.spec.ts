import { Client } from 'pg';
import { withSql } from '../clients/with-sql.js';
import { SharedServerDatabase } from './shared-server-database.js';
import { ENGINES } from './sql-engines.js';
import { type SqlServer, startSqlServer } from './sql-server.js';

const LIST_NAMES = {
  postgres: 'SELECT datname FROM pg_database UNION ALL SELECT rolname FROM pg_roles ORDER BY 1',
  mariadb: 'SELECT schema_name FROM information_schema.schemata UNION ALL SELECT user FROM mysql.user ORDER BY 1',
};

describe.each(['postgres', 'mariadb'] as const)('a database on a shared %s server', (engine) => {
  const { variable } = ENGINES[engine].definition;
  let server: SqlServer;
  const listNames = () => server.administer((query) => query(LIST_NAMES[engine]));

  beforeAll(async () => {
    server = await startSqlServer(engine);
  }, 120_000);
  beforeEach(() => {
    // Jest gives each spec file its own copy of the variables.
    process.env[variable] = server.adminUrl;
  });
  afterAll(() => server.stop());

  it('has its own tables and a least-privileged user, and leaves nothing behind', async () => {
    const before = await listNames();
    const databases = [await SharedServerDatabase.start(engine), await SharedServerDatabase.start(engine)];
    for (const database of databases) {
      await database.createTable('CREATE TABLE items (id int PRIMARY KEY)', 'items');
      await withSql(database.url, async (query) => {
        await query('INSERT INTO items VALUES (1)');
        await expect(query('DROP TABLE items')).rejects.toThrow(/denied|must be owner/);
      });
    }
    for (const database of databases) await database.stop();
    expect(await listNames()).toEqual(before);
  });

  it('refuses a URL with a query', async () => {
    process.env[variable] = `${server.adminUrl}?ssl=true`;
    await expect(SharedServerDatabase.start(engine)).rejects.toThrow(`${variable} must not have a query.`);
  });

  if (engine === 'postgres') {
    it('is removed although a failed test has left a session open', async () => {
      const before = await listNames();
      const database = await SharedServerDatabase.start(engine);
      const leaked = new Client(database.url).on('error', () => undefined);
      await leaked.connect();
      await database.stop();
      expect(await listNames()).toEqual(before);
    });
  }
});
