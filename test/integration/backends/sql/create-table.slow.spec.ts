import { type LockModuleOptions, LockService } from 'nestjs-locked';
import { postgres } from 'nestjs-locked/postgres';
import { lockTableDdl, markTableDdl } from 'nestjs-locked/typeorm';
import { runCli } from '../../../support/cli/cli-process.js';
import { LockFile } from '../../../support/fixtures/sqlite-lock-file.js';
import { boot } from '../../../support/nest/application.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { LOCKER } from '../../../support/servers/sql-accounts.js';
import { type SqlServer, startSqlServer } from '../../../support/servers/sql-server.js';
import { typeormAt } from '../../../support/clients/typeorm-at.js';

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

  it('creates it through TypeORM', async () => {
    await lockOnce({ backend: typeormAt({ url: server.adminUrl, table: 'orm', createTable: true }), ...PATIENT });
    expect(await hasTable('orm_marks')).toBe(true);
  }, 60_000);

  it('leaves it to a later migration without IF NOT EXISTS if the lock table exists', async () => {
    await server.createTable(lockTableDdl(engine, 'generated'), 'generated');
    await lockOnce({ backend: withCreateTable(server.adminUrl, 'generated'), ...PATIENT });
    await server.administer((query) => query(markTableDdl(engine, 'generated').replace('IF NOT EXISTS ', '')));
    expect(await hasTable('generated_marks')).toBe(true);
  }, 60_000);

  it('leaves it to the role that first uses it if the lock table exists', async () => {
    await server.createTable(lockTableDdl(engine, 'roles'), 'roles');
    const grant = engine === 'postgres' ? 'CREATE ON SCHEMA public' : 'ALL ON roles_marks';
    await server.administer((query) => query(`GRANT ${grant} TO ${LOCKER.username}`));
    const backend = typeormAt({ url: server.url, table: 'roles', createTable: true });
    try {
      await lockOnce({ backend: withCreateTable(server.adminUrl, 'roles'), ...PATIENT });
      backend.setOperationTimeout?.(30_000);
      expect(await backend.marks!.read('job')).toMatchObject({ text: undefined });
    } finally {
      await backend.close!();
      await server.administer((query) => query(`REVOKE ${grant} FROM ${LOCKER.username}`));
    }
  }, 60_000);

  it('lets the CLI give advice that works if only the lock table exists', async () => {
    await server.createTable(lockTableDdl(engine, 'advised'), 'advised');
    const target = ['--url', `${server.adminUrl}?createTable=true`, '--table', 'advised'];
    const [list, doctor] = await Promise.all([runCli(['list', ...target]), runCli(['doctor', ...target])]);
    expect(list.code).toBe(69);
    expect(list.stdout + doctor.stdout).not.toContain('createTable');
    expect(list.stdout.replaceAll(/\s+/g, ' ')).toMatch(/`npx nestjs-locked schema --url <backend URL>`.* as --table/);
    expect(doctor.stdout).toContain('advised_marks');

    const { stdout: script } = await runCli(['schema', ...target]);
    await server.administer(async (query) => {
      for (const statement of script.trim().split('\n\n')) await query(statement);
    });
    expect(await runCli(['list', ...target])).toMatchObject({ code: 0 });
  }, 60_000);

  if (engine === 'postgres') {
    it('loses no connection while it looks for a missing table', async () => {
      const proxy = await TcpProxy.start(server.adminUrl);
      const backend = postgres({ url: proxy.url, table: 'first', createTable: true });
      try {
        backend.setOperationTimeout?.(30_000);
        await backend.ping();
        expect(proxy.acceptedCount).toBe(1);
      } finally {
        await backend.close!();
        await proxy.close();
      }
      expect(await hasTable('first_marks')).toBe(true);
    }, 60_000);

    it('creates a lock table in the first schema of the search path, although a later one has its own', async () => {
      await server.createTable(lockTableDdl(engine, 'tenants'), 'tenants');
      await server.administer((query) => query('CREATE SCHEMA tenant'));
      const searchPath = encodeURIComponent('-c search_path=tenant,public');
      await lockOnce({ backend: `${withCreateTable(server.adminUrl, 'tenants')}&options=${searchPath}`, ...PATIENT });
      expect(await server.administer((query) => query('SELECT 1 FROM tenant.tenants'))).toHaveLength(1);
    }, 60_000);
  }

  it('starts several instances at once', async () => {
    const backend = withCreateTable(server.adminUrl, 'fleet');
    await Promise.all([1, 2, 3, 4].map(() => lockOnce({ backend, ...PATIENT })));
    expect(await hasTable('fleet_marks')).toBe(true);
  }, 60_000);

  it('starts with a role that may not create it, and reports that when a mark is needed', async () => {
    await server.createTable(lockTableDdl(engine, 'denied'), 'denied');
    expect(await lockOnce({ backend: withCreateTable(server.url, 'denied') })).toBe('granted');

    const backend = typeormAt({ url: server.url, table: 'denied', createTable: true });
    await expect(backend.marks!.read('job')).rejects.toThrow('this role may not create it');
    await backend.close!();
  }, 60_000);

  it('starts while a migration blocks the statement', async () => {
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
