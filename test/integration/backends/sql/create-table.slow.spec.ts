import { type LockModuleOptions, LockService } from 'nestjs-locked';
import { lockTableDdl, markTableDdl, typeorm } from 'nestjs-locked/typeorm';
import { runCli } from '../../../support/cli/cli-process.js';
import { LockFile } from '../../../support/fixtures/sqlite-lock-file.js';
import { boot } from '../../../support/nest/application.js';
import { type SqlServer, startSqlServer } from '../../../support/servers/sql-server.js';

/** The startup waits for the marks table for a share of this, so a stall of the machine does not decide a test. */
const PATIENT = { operationTimeout: '30s' } as const;

/** Starts an application, takes one short lock, and closes it. */
async function lockOnce(options: LockModuleOptions): Promise<string> {
  const app = await boot({}, { strict: true, ...options });
  try {
    return await app.get(LockService).using('key', () => 'granted');
  } finally {
    await app.close();
  }
}

describe.each(['postgres', 'mariadb'] as const)('createTable on %s, with only short locks', (engine) => {
  let server: SqlServer;

  beforeAll(async () => {
    server = await startSqlServer(engine, { syncs: true });
  }, 120_000);
  afterAll(() => server.stop());

  const withCreateTable = (url: string, table: string): string => `${url}?createTable=true&table=${table}`;

  async function hasTable(name: string): Promise<boolean> {
    const sql = `SELECT 1 FROM information_schema.tables WHERE table_name = '${name}'`;
    return (await server.administer((query) => query(sql))).length > 0;
  }

  it('creates the marks table, which the CLI needs', async () => {
    await lockOnce({ backend: withCreateTable(server.adminUrl, 'plain'), ...PATIENT });
    expect(await runCli(['list', '--url', server.adminUrl, '--table', 'plain'])).toMatchObject({ code: 0 });
  }, 60_000);

  it('creates it through TypeORM, also if the lock table exists', async () => {
    await server.createTable(lockTableDdl(engine, 'orm'), 'orm');
    await lockOnce({ backend: typeorm({ url: server.adminUrl, table: 'orm', createTable: true }), ...PATIENT });
    expect(await hasTable('orm_marks')).toBe(true);
  }, 60_000);

  it('starts several instances at once', async () => {
    const backend = withCreateTable(server.adminUrl, 'fleet');
    await Promise.all([1, 2, 3, 4].map(() => lockOnce({ backend, ...PATIENT })));
    expect(await hasTable('fleet_marks')).toBe(true);
  }, 60_000);

  it('starts with a role that may not create it, and reports that when a mark is needed', async () => {
    await server.createTable(lockTableDdl(engine, 'denied'), 'denied');
    expect(await lockOnce({ backend: withCreateTable(server.url, 'denied') })).toBe('granted');

    const backend = typeorm({ url: server.url, table: 'denied', createTable: true });
    await expect(backend.marks!.read('job')).rejects.toThrow('this role may not create it');
    await backend.close!();
  }, 60_000);

  it('starts while a migration blocks the statement', async () => {
    await server.createTable(lockTableDdl(engine, 'blocked'), 'blocked');
    await server.administer(async (query) => {
      await query('BEGIN');
      await query(markTableDdl(engine, 'blocked'));
      // MariaDB commits DDL at once, and blocks the statement only behind a table lock.
      if (engine === 'mariadb') await query('LOCK TABLES blocked_marks WRITE');
      expect(await lockOnce({ backend: `${withCreateTable(server.adminUrl, 'blocked')}&poolSize=2` })).toBe('granted');
    });
  }, 60_000);

  it('creates no marks table without the option', async () => {
    await server.createTable(lockTableDdl(engine, 'migrated'), 'migrated');
    await lockOnce({ backend: `${server.adminUrl}?table=migrated`, ...PATIENT });
    expect(await hasTable('migrated_marks')).toBe(false);
  }, 60_000);
});

it('needs no option on SQLite, where the CLI creates the marks table itself', async () => {
  const file = await LockFile.create();
  try {
    await lockOnce({ backend: `sqlite:${file.path}` });
    expect(await runCli(['list', '--url', `sqlite:${file.path}`])).toMatchObject({ code: 0 });
  } finally {
    await file.remove();
  }
}, 60_000);
