import { describeLockedRows } from '../../support/fixtures/describe-locked-rows.js';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { startPgBouncer } from '../../support/servers/pg-bouncer.js';
import { type SqlServer, startSqlServer } from '../../support/servers/sql-server.js';
import {
  callRepeatedly,
  countSessions,
  lockOnce,
  MAX_SESSIONS,
  STALLED,
  untilLocksWork,
  useLockers,
} from './describe-stalls.js';

const LOCK_POSTGRES_TABLE = 'LOCK TABLE nestjs_locked IN ACCESS EXCLUSIVE MODE';

let server: SqlServer;

function useServer(engine: 'postgres' | 'mariadb'): void {
  beforeAll(async () => {
    server = await startSqlServer(engine);
    await createLockTables(server);
  }, 120_000);
  afterAll(() => server.stop());
}

/** Runs `work` while another transaction holds the locks of the statement. */
function whileLocked<T>(statement: string, work: () => Promise<T>): Promise<T> {
  return server.administer(async (query) => {
    await query('BEGIN');
    await query(statement);
    return await work();
  });
}

describe.each([
  ['postgres', LOCK_POSTGRES_TABLE],
  // MariaDB itself ends a wait for a table lock when the socket closes, but not a wait for rows and gaps.
  ['mariadb', 'SELECT * FROM nestjs_locked FOR UPDATE'],
] as const)('%s', (engine, lockTable) => {
  useServer(engine);
  const createLocker = useLockers();

  it('limits its sessions while the table is locked, and recovers', async () => {
    const locker = createLocker(server.url);
    await lockOnce(locker, 'before');

    await whileLocked(lockTable, async () => {
      const messages = await callRepeatedly((id) => lockOnce(locker, `order:${id}`));
      expect(await countSessions(server)).toBeLessThanOrEqual(MAX_SESSIONS);
      expect(messages).toContainEqual(expect.stringMatching(STALLED));
    });

    await untilLocksWork(locker);
  }, 60_000);

  it('limits its sessions while one row is locked, and serves the other keys', async () => {
    const locker = createLocker(server.url);
    await lockOnce(locker, 'stuck');
    const other = await locker.acquire('other');

    await whileLocked(`SELECT * FROM nestjs_locked WHERE name = 'stuck' FOR UPDATE`, async () => {
      const messages = await callRepeatedly(() => lockOnce(locker, 'stuck'));
      expect(messages).toContainEqual(expect.stringMatching(STALLED));
      expect(await callRepeatedly((id) => lockOnce(locker, `free:${id}`))).toEqual([]);
      expect(await countSessions(server)).toBeLessThanOrEqual(MAX_SESSIONS);
    });

    other.assertHeld();
    await other.release();
    expect(await locker.using('stuck', { wait: '30s' }, () => 'granted')).toBe('granted');
  }, 60_000);

  describeLockedRows(engine, () => server.adminUrl);
});

describe('postgres, while the table is locked', () => {
  useServer('postgres');
  const createLocker = useLockers();

  it('abandons only one session of its startup checks', async () => {
    const locker = createLocker(server.url);

    await whileLocked(LOCK_POSTGRES_TABLE, async () => {
      for (const key of ['a', 'b', 'c']) await expect(lockOnce(locker, key)).rejects.toThrow();
      const waiting = await server.administer((query) => query('SELECT FROM pg_locks WHERE NOT granted'));
      expect(waiting).toHaveLength(1);
    });

    await untilLocksWork(locker);
  }, 60_000);

  it('refuses no statement behind PgBouncer, whose sessions it cannot identify', async () => {
    const bouncer = await startPgBouncer(server, { config: { default_pool_size: '20' } });
    const locker = createLocker(`${bouncer.url}?listen=false`);
    try {
      await lockOnce(locker, 'before');
      await whileLocked(LOCK_POSTGRES_TABLE, async () => {
        for (let call = 0; call < 2; call++) await expect(lockOnce(locker, 'a')).rejects.not.toThrow(STALLED);
      });
      await untilLocksWork(locker);
    } finally {
      await locker.close({ drain: 0 });
      await bouncer.stop();
    }
  }, 60_000);
});
