import { PROVISIONAL_GRANT_MS, ENTRY_END } from '../../../../lib/backends/sql/table/lock-row.js';
import { type Engine, createLockTables, LockDatabase } from '../../../support/fixtures/lock-database.js';
import { LOCKER } from '../../../support/servers/sql-accounts.js';
import { type BackendDefinition, defineBackend } from './backend-kind.js';

const LOCKER_NAME = LOCKER.username;

/** The SQL expression for the server's wall clock, in ms. */
const NOW_MS: Record<Engine, string> = {
  postgres: '1000 * EXTRACT(EPOCH FROM clock_timestamp())',
  mariadb: '1000 * UNIX_TIMESTAMP(SYSDATE(3))',
};

const DISRUPTIONS: Record<Engine, BackendDefinition<LockDatabase>['disruptions'] & object> = {
  postgres: {
    F28: async (fixture) => {
      const killListeners = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'LISTEN%'`;
      return (await fixture.sql(killListeners)).length;
    },
    F51: async (fixture) => {
      await fixture.sql(`ALTER ROLE ${LOCKER_NAME} CONNECTION LIMIT 0`);
      await endSessions(fixture);
      return () => fixture.sql(`ALTER ROLE ${LOCKER_NAME} CONNECTION LIMIT -1`);
    },
    F52: async (fixture) => {
      await fixture.sql(`ALTER ROLE ${LOCKER_NAME} SET default_transaction_read_only = on`);
      await endSessions(fixture);
      return async () => {
        await fixture.sql(`ALTER ROLE ${LOCKER_NAME} RESET default_transaction_read_only`);
        await endSessions(fixture);
      };
    },
    F53: (fixture) => expireAllLocks(fixture),
  },
  mariadb: {
    F51: async (fixture) => {
      await fixture.sql(`ALTER USER ${LOCKER_NAME} WITH MAX_USER_CONNECTIONS 1`);
      await killConnections(fixture);
      return () => fixture.sql(`ALTER USER ${LOCKER_NAME} WITH MAX_USER_CONNECTIONS 0`);
    },
    F52: async (fixture) => {
      await fixture.sql('SET GLOBAL read_only = 1');
      return () => fixture.sql('SET GLOBAL read_only = 0');
    },
    F53: (fixture) => expireAllLocks(fixture),
  },
};

export const postgresDefinition = createDefinition('postgres');
export const mariadbDefinition = createDefinition('mariadb');
export const postgresBackend = defineBackend(postgresDefinition);
export const mariadbBackend = defineBackend(mariadbDefinition);

function createDefinition(engine: Engine): BackendDefinition<LockDatabase> {
  return {
    name: engine,
    leaseMs: 300,
    hasProxy: true,
    hasThreads: engine === 'mariadb',
    start: (environment) => LockDatabase.start(engine, { environment }),
    url: ({ server }) => server.url,
    server: ({ server }) => server,
    // Rows of expired leases and of free keys remain for a while, but they do not block the key.
    residue: async (fixture) => {
      const listFaults = await fixture.sql(`SELECT name FROM nestjs_locked WHERE expires_at > ${NOW_MS[engine]}`);
      return listFaults.map(({ name }) => String(name));
    },
    queue: {
      provisionalMs: PROVISIONAL_GRANT_MS,
      entries: async (fixture, keys) => {
        const listFaults = await fixture.sql('SELECT name, owner FROM nestjs_locked');
        // The column lists the holder and then the waiters, each followed by a separator.
        return listFaults
          .filter(({ name }) => keys.includes(String(name)))
          .flatMap(({ owner }) => String(owner).split(ENTRY_END).slice(1, -1));
      },
    },
    prepare: ({ server }) => createLockTables(server),
    disruptions: DISRUPTIONS[engine],
  };
}

/** Reads the server's wall clock. */
export async function readSqlClock(fixture: LockDatabase): Promise<number> {
  const [row] = await fixture.sql(`SELECT ${NOW_MS[fixture.server.engine]} AS ms`);
  return Number(row?.['ms']);
}

/** Expires all locks, as an administrator might do who thinks that a lock is stuck. */
async function expireAllLocks(fixture: LockDatabase): Promise<number> {
  const held = await fixture.sql('SELECT name FROM nestjs_locked WHERE expires_at > 0');
  await fixture.sql('UPDATE nestjs_locked SET expires_at = 0');
  return held.length;
}

/** Ends the library's sessions on PostgreSQL. */
async function endSessions(fixture: LockDatabase): Promise<void> {
  await fixture.sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${LOCKER_NAME}'`);
}

/** Kills the library's connections on MariaDB. */
async function killConnections(fixture: LockDatabase): Promise<void> {
  const listFaults = await fixture.sql(`SELECT id FROM information_schema.processlist WHERE user = '${LOCKER_NAME}'`);
  for (const { id } of listFaults) await fixture.sql(`KILL ${String(id)}`).catch(() => undefined);
}
