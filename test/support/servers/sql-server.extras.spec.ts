import { existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pollUntil } from '../timing/poll-until.js';
import { startMariadb, startPostgres, startSqlServer, type SqlServer } from './sql-server.js';
import { stopOnFailure } from './start-together.js';
import { withSql, type Query } from '../clients/with-sql.js';

const DENIED = /denied|must be owner/;
const WRONG_PASSWORD = /password authentication failed|client password must be|Access denied .*using password/;

/** Queries for the server's pid file, and for the pids of its permanent background processes. */
const PROCESS_QUERIES = {
  postgres: `SELECT current_setting('data_directory') || '/postmaster.pid' AS file, pid FROM pg_stat_activity
    WHERE backend_type IN ('checkpointer', 'background writer', 'walwriter')`,
  mariadb: 'SELECT @@pid_file AS file',
};

describe.each(['postgres', 'mariadb'] as const)('startSqlServer(%s)', (engine) => {
  let server: SqlServer;

  beforeAll(async () => {
    server = await startSqlServer(engine, { config: { max_connections: '23' } });
    await server.createTable('CREATE TABLE held (name VARCHAR(9) PRIMARY KEY)', 'held');
    await server.administer((query) => query('CREATE TABLE others (name VARCHAR(9) PRIMARY KEY)'));
  }, 300_000);

  afterAll(() => server.stop());

  /** Runs the callback as the least-privileged user. */
  function asLocker<T>(work: (query: Query) => Promise<T>, url = server.url): Promise<T> {
    return withSql(url, work);
  }

  it('applies custom settings', async () => {
    const sql = { postgres: 'SHOW max_connections', mariadb: 'SELECT @@max_connections AS max_connections' }[engine];
    const [row] = await server.administer((query) => query(sql));
    expect(Number(row?.['max_connections'])).toBe(23);
  });

  it('lets the locker user read and write a table made by createTable()', async () => {
    await asLocker(async (query) => {
      await query(`INSERT INTO held VALUES ('a')`);
      await query(`UPDATE held SET name = 'b' WHERE name = 'a'`);
      expect(await query('SELECT * FROM held')).toEqual([{ name: 'b' }]);
      await query('DELETE FROM held');
    });
  });

  it.each([
    ['reading other tables', 'SELECT * FROM others'],
    ['creating tables', 'CREATE TABLE mine (name VARCHAR(9))'],
    ['creating temporary tables', 'CREATE TEMPORARY TABLE mine (name VARCHAR(9))'],
    ['altering its table', 'ALTER TABLE held ADD COLUMN more VARCHAR(9)'],
    ['dropping its table', 'DROP TABLE held'],
    ['truncating its table', 'TRUNCATE TABLE held'],
    ['creating users', 'CREATE USER another'],
  ])('prevents the locker user from %s', async (_what, sql) => {
    await expect(asLocker((query) => query(sql))).rejects.toThrow(DENIED);
  });

  it.each(['locker', 'locked', 'root'])('rejects a wrong or empty password for %s', async (username) => {
    for (const password of ['wrong', '']) {
      const url = Object.assign(new URL(server.url), { username, password }).href;
      await expect(asLocker((query) => query('SELECT 1'), url)).rejects.toThrow(WRONG_PASSWORD);
    }
  });

  it('restarts on the same port after a kill, with its users and data', async () => {
    const { url } = server;
    await asLocker((query) => query(`INSERT INTO held VALUES ('kept')`));
    await server.kill();
    await expect(server.administer((query) => query('SELECT 1'))).rejects.toThrow('ECONNREFUSED');
    await server.restart('kept');
    expect(server.url).toBe(url);
    expect(await asLocker((query) => query('SELECT * FROM held'))).toEqual([{ name: 'kept' }]);
  });

  it('pauses on SIGSTOP and resumes on SIGCONT', async () => {
    let hasReplied = false;
    await asLocker(async (query) => {
      server.signal('SIGSTOP');
      const reply = query('SELECT 1 AS one').finally(() => (hasReplied = true));
      // Longer than a reply normally takes. A paused server cannot fail this check, however slow the machine is.
      await pause(100);
      server.signal('SIGCONT');
      expect(hasReplied).toBe(false);
      expect(await reply).toEqual([{ one: 1 }]);
    });
  });

  it('is isolated from other servers, and leaves no files or processes after stop()', async () => {
    const other = await { postgres: startPostgres, mariadb: startMariadb }[engine]();
    const { file, pids } = await stopOnFailure([other], async () => {
      await other.createTable('CREATE TABLE held (name VARCHAR(9))', 'held');
      await asLocker((query) => query(`INSERT INTO held VALUES ('theirs')`), other.url);
      expect(await asLocker((query) => query(`SELECT * FROM held WHERE name = 'theirs'`))).toEqual([]);
      const found = await getProcessInfo(other);
      expect(found.pids.every(isAlive)).toBe(true);
      return found;
    });
    other.signal('SIGSTOP');
    await other.stop();
    expect(existsSync(dirname(dirname(file)))).toBe(false);
    await pollUntil('all server processes have exited', async () => !pids.some(isAlive));
    expect(await asLocker((query) => query('SELECT 1 AS one'))).toEqual([{ one: 1 }]);
  });

  it('restarts empty after data loss, and recreates the locker user', async () => {
    await server.restart('lost');
    await server.createTable('CREATE TABLE held (name VARCHAR(9) PRIMARY KEY)', 'held');
    expect(await asLocker((query) => query('SELECT * FROM held'))).toEqual([]);
  });
});

async function getProcessInfo(server: SqlServer): Promise<{ file: string; pids: number[] }> {
  const rows = await server.administer((query) => query(PROCESS_QUERIES[server.engine]));
  const file = String(rows[0]?.['file']);
  const children = rows.map(({ pid }) => Number(pid)).filter((pid) => pid > 0);
  return { file, pids: [parseInt(readFileSync(file, 'utf8')), ...children] };
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
