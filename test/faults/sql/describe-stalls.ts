import { Locker } from '../../../lib/core/index.js';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { LOCKER } from '../../support/servers/sql-accounts.js';
import type { SqlReplication } from '../../support/servers/sql-replication.js';
import type { SqlServer } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

const POOL_SIZE = 5;
/**
 * The pool, one abandoned session more than its size, and the connection for LISTEN. It applies to a process that holds
 * no stalled lease, and calls either one key or a new key each time.
 */
export const MAX_SESSIONS = 2 * POOL_SIZE + 2;
export const STALLED = /still running earlier lock statements/;
/** Each call takes about one timeout, and could abandon a session. */
const CALLS_PER_CALLER = 4;

/** Returns a function that creates lockers with the default options, which are closed after each test. */
export function useLockers(): (url: string) => Locker {
  const lockers: Locker[] = [];
  afterEach(() => Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 }))));
  return (url) => {
    const locker = new Locker(typeormAt({ url }));
    lockers.push(locker);
    return locker;
  };
}

export function lockOnce(locker: Locker, key: string): Promise<bigint> {
  return locker.using(key, { wait: 0 }, ({ token }) => token);
}

/** Runs twice as many callers as the pool has connections, and returns the messages of their errors. */
export async function callRepeatedly(call: (id: string) => Promise<unknown>): Promise<string[]> {
  const messages: string[] = [];
  const runCaller = async (caller: number): Promise<void> => {
    for (let round = 0; round < CALLS_PER_CALLER; round++)
      await call(`${caller}-${round}`).catch((error: unknown) => messages.push(String(error)));
  };
  await Promise.all(Array.from({ length: 2 * POOL_SIZE }, (_, caller) => runCaller(caller)));
  return messages;
}

export async function countSessions(server: SqlServer): Promise<number> {
  const sessions =
    server.engine === 'postgres' ? 'pg_stat_activity WHERE usename' : 'information_schema.processlist WHERE user';
  return (await server.administer((query) => query(`SELECT 1 FROM ${sessions} = '${LOCKER.username}'`))).length;
}

export function untilLocksWork(locker: Locker): Promise<void> {
  let attempt = 0;
  return pollUntil('locks work again', async () => (await lockOnce(locker, `recovered:${attempt++}`)) > 0n);
}

/** @param start starts a primary whose commits wait for its standby */
export function describeStalledStandby(start: () => Promise<SqlReplication>): void {
  describe('while the synchronous standby is stalled', () => {
    let servers: SqlReplication;
    const createLocker = useLockers();

    beforeAll(async () => {
      servers = await start();
      await createLockTables(servers.primary);
      await servers.untilCaughtUp();
    }, 120_000);
    afterEach(() => servers.resumeStandby());
    afterAll(() => servers.stop());

    it('limits its sessions, names the cause, answers pings, and recovers', async () => {
      const locker = createLocker(servers.primary.url);
      await lockOnce(locker, 'before');
      servers.stallStandby();

      const messages = await callRepeatedly((id) => lockOnce(locker, `order:${id}`));

      expect(await countSessions(servers.primary)).toBeLessThanOrEqual(MAX_SESSIONS);
      expect(messages).toContainEqual(expect.stringMatching(STALLED));
      await expect(lockOnce(locker, 'last')).rejects.toThrow();
      await locker.ping();
      await servers.resumeStandby();
      await untilLocksWork(locker);
    }, 60_000);

    it('confirms no extension of a claim that the standby lacks', async () => {
      const keys = ['a', 'b', 'c', 'd', 'e'];
      const owners = keys.map((key) => ({ key, locker: createLocker(servers.primary.url) }));
      const claimAll = async (ttl: '1m' | '1h') => {
        const claims = owners.map(({ key, locker }) => locker.claim(key, { owner: 'ann', ttl }));
        return (await Promise.allSettled(claims)).map(({ status }) => status);
      };
      expect(await claimAll('1m')).toEqual(keys.map(() => 'fulfilled'));
      servers.stallStandby();

      expect(await claimAll('1h')).toEqual(keys.map(() => 'rejected'));
      expect(await claimAll('1h')).toEqual(keys.map(() => 'rejected'));
    }, 60_000);

    it('grants the first call on a new primary, although the old one is still stalled', async () => {
      const locker = createLocker(servers.url);
      await lockOnce(locker, 'before');
      servers.stallStandby();
      const keys = Array.from({ length: 2 * POOL_SIZE }, (_, index) => `moved:${index}`);
      const lockAll = () => Promise.allSettled(keys.map((key) => lockOnce(locker, key)));
      await lockAll();
      await lockAll();
      await expect(lockOnce(locker, 'refused')).rejects.toThrow(STALLED);

      await promoteStandby(servers);

      expect(await lockOnce(locker, 'moved:0')).toBeGreaterThan(0n);
    }, 60_000);
  });
}

/** A failover that leaves the old primary running. The standby must not be used as one afterwards. */
async function promoteStandby(servers: SqlReplication): Promise<void> {
  const statements =
    servers.standby.engine === 'postgres'
      ? ['ALTER SYSTEM RESET synchronous_standby_names', 'SELECT pg_reload_conf()', 'SELECT pg_promote()']
      : ['SET GLOBAL read_only = OFF'];
  await servers.standby.administer(async (query) => {
    for (const statement of statements) await query(statement);
  });
  servers.writer.retarget(servers.standby.url);
  servers.writer.cut();
}
