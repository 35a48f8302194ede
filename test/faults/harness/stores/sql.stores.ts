import { PROVISIONAL_GRANT_MS, ENTRY_END } from '../../../../lib/backends/sql/table/lock-row.js';
import { type Engine, createLockTables, SqlStage } from '../../../support/stages/sql.stage.js';
import { LOCKER } from '../../../support/servers/sql-accounts.js';
import { type Definition, defineStore } from './store-kind.js';

const LOCKER_NAME = LOCKER.username;

/** Its wall clock, in ms. */
const MS_OF: Record<Engine, string> = {
  postgres: '1000 * EXTRACT(EPOCH FROM clock_timestamp())',
  mariadb: '1000 * UNIX_TIMESTAMP(SYSDATE(3))',
};

const TROUBLES: Record<Engine, Definition<SqlStage>['troubles'] & object> = {
  postgres: {
    F28: async (stage) => {
      const deaf = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'LISTEN%'`;
      return (await stage.sql(deaf)).length;
    },
    F51: async (stage) => {
      await stage.sql(`ALTER ROLE ${LOCKER_NAME} CONNECTION LIMIT 0`);
      await endSessions(stage);
      return () => stage.sql(`ALTER ROLE ${LOCKER_NAME} CONNECTION LIMIT -1`);
    },
    F52: async (stage) => {
      await stage.sql(`ALTER ROLE ${LOCKER_NAME} SET default_transaction_read_only = on`);
      await endSessions(stage);
      return async () => {
        await stage.sql(`ALTER ROLE ${LOCKER_NAME} RESET default_transaction_read_only`);
        await endSessions(stage);
      };
    },
    F53: (stage) => freeAll(stage),
  },
  mariadb: {
    F51: async (stage) => {
      await stage.sql(`ALTER USER ${LOCKER_NAME} WITH MAX_USER_CONNECTIONS 1`);
      await killConnections(stage);
      return () => stage.sql(`ALTER USER ${LOCKER_NAME} WITH MAX_USER_CONNECTIONS 0`);
    },
    F52: async (stage) => {
      await stage.sql('SET GLOBAL read_only = 1');
      return () => stage.sql('SET GLOBAL read_only = 0');
    },
    F53: (stage) => freeAll(stage),
  },
};

export const postgresDefinition = definitionOf('postgres');
export const mariadbDefinition = definitionOf('mariadb');
export const postgresStore = defineStore(postgresDefinition);
export const mariadbStore = defineStore(mariadbDefinition);

function definitionOf(engine: Engine): Definition<SqlStage> {
  return {
    name: engine,
    leaseMs: 300,
    hasWire: true,
    hasThreads: engine === 'mariadb',
    start: (environment) => SqlStage.start(engine, { environment }),
    url: ({ server }) => server.url,
    server: ({ server }) => server,
    // Rows of leases that have ended stay for a while, as those of free keys do: they keep nobody from a key.
    residue: async (stage) => {
      const rows = await stage.sql(`SELECT name FROM nestjs_locked WHERE expires_at > ${MS_OF[engine]}`);
      return rows.map(({ name }) => String(name));
    },
    queue: {
      provisionalMs: PROVISIONAL_GRANT_MS,
      entries: async (stage, keys) => {
        const rows = await stage.sql('SELECT name, owner FROM nestjs_locked');
        // The column lists the holder and then the waiters, each followed by a separator.
        return rows
          .filter(({ name }) => keys.includes(String(name)))
          .flatMap(({ owner }) => String(owner).split(ENTRY_END).slice(1, -1));
      },
    },
    prepare: ({ server }) => createLockTables(server),
    troubles: TROUBLES[engine],
  };
}

/** Its wall clock. */
export async function sqlMs(stage: SqlStage): Promise<number> {
  const [row] = await stage.sql(`SELECT ${MS_OF[stage.server.engine]} AS ms`);
  return Number(row?.['ms']);
}

/** As an administrator does it who thinks that a lock is stuck. */
async function freeAll(stage: SqlStage): Promise<number> {
  const held = await stage.sql('SELECT name FROM nestjs_locked WHERE expires_at > 0');
  await stage.sql('UPDATE nestjs_locked SET expires_at = 0');
  return held.length;
}

/** Of PostgreSQL. */
async function endSessions(stage: SqlStage): Promise<void> {
  await stage.sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${LOCKER_NAME}'`);
}

/** Of MariaDB. */
async function killConnections(stage: SqlStage): Promise<void> {
  const rows = await stage.sql(`SELECT id FROM information_schema.processlist WHERE user = '${LOCKER_NAME}'`);
  for (const { id } of rows) await stage.sql(`KILL ${String(id)}`).catch(() => undefined);
}
