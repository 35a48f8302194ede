import type { Lease } from 'nestjs-locked/core';
import { guard } from 'nestjs-locked/fencing';
import { getFirstRow } from '../../../../lib/fencing/check/result-rows.js';
import { pollUntil } from '../../timing/poll-until.js';
import { acquireNewer, createLocker } from '../leases.fixture.js';
import {
  CANNOT_COMMIT,
  ignoreErrors,
  type Rules,
  type SqlContext,
  type SqlDatabase,
  STALE,
  UNCHANGED,
} from './rule.js';

type Session = Pick<SqlContext, 'client' | 'database'>;

const READ_SETTINGS = {
  postgres: `SELECT concat(current_setting('idle_in_transaction_session_timeout'), ' ', current_setting('lock_timeout')) AS settings`,
  mariadb: `SELECT concat(@@idle_transaction_timeout, 's ', @@innodb_lock_wait_timeout, 's ', @@tx_read_only, @@autocommit) AS settings`,
  mysql: `SELECT concat(@@wait_timeout, 's ', @@innodb_lock_wait_timeout, 's ', @@transaction_read_only, @@autocommit) AS settings`,
};

/** Returns the idle timeout, the lock timeout, and the other settings that a fenced transaction changes. */
export async function readSettings({ client, database }: Session, tx: object): Promise<unknown> {
  return getFirstRow(await client.query(tx, READ_SETTINGS[database.engine]))['settings'];
}

/** Returns the settings that the pool's next user gets. */
export async function readPooledSettings(session: Session): Promise<unknown> {
  let settings: unknown;
  await session.client.transactUnfenced(async (tx) => (settings = await readSettings(session, tx)));
  return settings;
}

/** Ignores the lock waits in other databases of the server. */
async function isBlocked({ engine, url, query }: SqlDatabase): Promise<boolean> {
  if (engine === 'postgres') {
    const waits = await query(
      'SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))',
    );
    return waits.length > 0;
  }
  // InnoDB does not refresh its tables in information_schema while they are polled.
  const [report] = await query('SHOW ENGINE INNODB STATUS');
  const waits = String(report?.['Status']).matchAll(/TRX HAS BEEN WAITING .*\n.* of table `(\w+)`/g);
  return [...waits].some(([, name]) => `/${name}` === new URL(url).pathname);
}

/** Resolves when a transaction waits for a row that `database.query` has locked. */
export async function untilBlocked(database: SqlDatabase): Promise<void> {
  await pollUntil('a transaction waits for a row', () => isBlocked(database));
}

/**
 * Runs a call that updates the first account, and leaves a task running that inserts the account `id`. The task's read
 * delays its INSERT until after the library's check of the transaction.
 */
export async function insertWithoutAwait({ client, run }: SqlContext, id: number) {
  let task: Promise<PromiseSettledResult<unknown>[]> | undefined;
  const calling = run(async (tx) => {
    await client.query(tx, 'UPDATE accounts SET balance = 70 WHERE id = 1');
    // Prisma would send a raw read in one batch with the check.
    const reading = '$queryRawUnsafe' in tx ? client.read(2) : client.query(tx, 'SELECT 1 AS one');
    task = Promise.allSettled([reading.then(() => client.insert(tx, id))]);
  });
  const call = await calling.then(() => 'succeeded', String);
  return { call, task: (await task)?.[0]?.status };
}

/** For PostgreSQL, MariaDB and MySQL. */
export const SQL_RULES = {
  'sets the server timeouts to the lease length': async (context) => {
    expect(await context.run((tx) => readSettings(context, tx))).toMatch(/^30s 30s/);
  },

  'shares the row of a key with guard(), whatever characters the key has': async ({ client, database }) => {
    const { engine, query } = database;
    const execute = async (sql: string, params: string[]): Promise<number> => {
      if (engine === 'postgres' && sql.startsWith('UPDATE')) return (await query(`${sql} RETURNING 1`, params)).length;
      await query(sql, params);
      return engine === 'postgres' ? 1 : Number((await query('SELECT ROW_COUNT() AS n'))[0]?.['n']);
    };
    const check = async (lease: Lease): Promise<void> => {
      await query('BEGIN');
      await guard(lease, execute, { engine });
      await query('COMMIT');
    };
    const older = await createLocker().acquire(String.raw`a'b\'"; -- ? $1 :x é 🔒`);
    await check(older);
    await client.transact(await acquireNewer(older.key), () => client.write(1, 70));
    await expect(check(older)).rejects.toMatchObject(STALE);
  },

  'reads what the previous holder of its second key committed while the check waited': async ({ client, database }) => {
    const leases = await createLocker().acquire(['account:1', 'account:2']);
    await database.query('BEGIN');
    await database.insertFence('account:2', 'memory', 1);
    await database.query('UPDATE accounts SET balance = 20 WHERE id = 2');
    const reading = client.transact(leases, () => client.read(2));
    await untilBlocked(database);
    await database.query('COMMIT');
    expect(await reading).toBe(20);
  },

  'refuses ROLLBACK followed by BEGIN': async ({ client, database, run }, error = CANNOT_COMMIT) => {
    const statements = ['UPDATE accounts SET balance = 0', 'ROLLBACK', 'BEGIN', 'UPDATE accounts SET balance = 0'];
    const call = run((tx) => ignoreErrors(...statements.map((sql) => () => client.query(tx, sql))));
    await expect(call).rejects.toMatchObject(error);
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'commits the query of a task that the callback has left running': async (context) => {
    expect(await insertWithoutAwait(context, 4)).toEqual({ call: 'succeeded', task: 'fulfilled' });
    expect(await context.database.balances()).toEqual([70, 100, 100, 0]);
  },
} satisfies Rules<SqlContext>;

export const POSTGRES_RULES = {
  'fails if a task that the callback has left running aborts the transaction': async (context) => {
    // Postgres.js reads the reply to COMMIT itself.
    expect((await insertWithoutAwait(context, 1)).call).toMatch(/cannot commit|TRANSACTION_ROLLED_BACK/);
    expect(await context.database.balances()).toEqual(UNCHANGED);
  },

  "reports a failed COMMIT with the same error as the client's own transaction": async ({ client, run }) => {
    const insert = (tx: object) => client.query(tx, 'INSERT INTO deferred_codes VALUES (1), (1)');
    const identify = (error: unknown) => [(error as Error).constructor, (error as Error).message];
    const own = await client.transactUnfenced(insert).then(() => 'committed', identify);
    expect(await run(insert).then(() => 'succeeded', identify)).toEqual(own);
  },
} satisfies Rules<SqlContext>;
