import { createConnection } from 'mysql2/promise';
import { lockTableDdl, markTableDdl } from '../../../../lib/backends/typeorm/index.js';
import { mysql } from '../../../../lib/backends/sql/mysql/index.js';
import { mysqlStatements } from '../../../../lib/backends/sql/mysql/mysql.statements.js';
import { Locker } from '../../../../lib/core/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { describeLockedRows } from '../../../support/fixtures/describe-locked-rows.js';
import { describeMysqlRenewals } from '../../../support/fixtures/describe-mysql-renewals.js';
import { describeOverflowMarker } from '../../../support/fixtures/describe-overflow-marker.js';
import { describeSessionLocks } from '../../../support/fixtures/describe-session-locks.js';
import { describeStatementOrder } from '../../../support/fixtures/describe-statement-order.js';
import { openLockTable } from '../../../support/fixtures/sql.fixture.js';
import { startMysql } from '../../../support/servers/mysql-server.js';
import { CONCURRENT_RUNNER } from '../../../support/rounds.js';
import type { Server } from '../../../support/servers/start-server.js';

/** The other specs run on MariaDB, which accepts some SQL that MySQL rejects. */
describe('MySQL 8', () => {
  let server: Server;
  let tables = 0;

  beforeAll(async () => {
    server = await startMysql();
  }, 600_000);
  afterAll(() => server.stop());

  // This test must run first: the server's public key is needed only for a user's first login.
  it("fetches the server's public key without TLS only if the URL allows it", async () => {
    const createBackend = (value: string) =>
      mysql({ url: server.url.replace(/true$/, value), table: 'login', createTable: true });
    expect(() => createBackend('yes')).toThrow('must be true or false');
    await expect(createBackend('false').ping()).rejects.toThrow(
      'on a trusted network, set `allowPublicKeyRetrieval=true`',
    );
    const allowed = createBackend('true');
    await allowed.ping();
    await allowed.close?.();
  });

  it('finds the session of a statement that has timed out, and sends no other for its key', async () => {
    const locker = new Locker(mysql({ url: server.url, table: 'stalled', createTable: true }));
    const lock = (key: string) => locker.using(key, { wait: 0 }, () => 'granted');
    const connection = await createConnection(server.url);
    try {
      await lock('stuck');
      await connection.query('BEGIN');
      await connection.query(`SELECT * FROM stalled WHERE name = 'stuck' FOR UPDATE`);
      await expect(lock('stuck')).rejects.toThrow();
      await expect(lock('stuck')).rejects.toThrow('still running earlier lock statements');
      expect(await lock('other')).toBe('granted');
    } finally {
      await connection.end();
      await locker.close({ drain: 0 });
    }
  }, 60_000);

  it('creates the marks table with createTable before a mark is used', async () => {
    const backend = mysql({ url: server.url, table: 'early', createTable: true });
    backend.setOperationTimeout?.(30_000);
    await backend.ping();
    await backend.close?.();

    const reader = mysql({ url: server.url, table: 'early' });
    expect(await reader.marks!.read('job')).toMatchObject({ text: undefined });
    await reader.close?.();
  }, 60_000);

  it('accepts every statement', async () => {
    const connection = await createConnection({ uri: server.url, charset: 'utf8mb4' });
    const failures: string[] = [];
    try {
      for (const ddl of [lockTableDdl, markTableDdl]) await connection.query(ddl('mysql'));
      for (const [name, { text }] of Object.entries(mysqlStatements('nestjs_locked', 'nestjs_locked_marks'))) {
        await connection.prepare(text).catch((error: unknown) => failures.push(`${name}: ${String(error)}`));
      }
    } finally {
      await connection.end();
    }
    expect(failures).toEqual([]);
  });

  it('works with sql_safe_updates', async () => {
    const admin = await createConnection(server.url);
    await admin.query('SET GLOBAL sql_safe_updates = ON');
    const locker = new Locker(mysql({ url: server.url, table: 'safe_updates', createTable: true }));
    try {
      expect(await (await locker.acquire('order')).release()).toEqual({ released: true });
      const table = await openLockTable(`${server.url}&table=safe_updates`);
      try {
        expect(await table.purge('')).toBeUndefined();
      } finally {
        await table.close();
      }
    } finally {
      await admin.query('SET GLOBAL sql_safe_updates = OFF');
      await Promise.all([admin.end(), locker.close()]);
    }
  });

  describeOverflowMarker(async () => {
    const connection = await createConnection({ uri: server.url, charset: 'utf8mb4' });
    await connection.query(lockTableDdl('mysql'));
    return connection;
  });

  describeSessionLocks(() => server.url);

  describeLockedRows('mysql', () => server.url);

  describeMysqlRenewals(() => server.url);

  describeStatementOrder(() => server.url);

  describeLockBackend(
    'mysql',
    () => {
      const options = { url: server.url, table: `locks_${tables++}`, createTable: true };
      return Promise.resolve({ open: () => mysql(options), close: () => Promise.resolve() });
    },
    CONCURRENT_RUNNER,
  );
});
