// The steps of the accounting test and the differential test on PostgreSQL, MySQL and MariaDB.
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { createPool } from 'mysql2/promise';
import { currentTransaction } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { openClient } from '../../../support/fencing/open-client.mjs';
import { openJoinedDrizzle, openJoinedPrisma } from './joined.clients.mjs';

const POSTGRES = {
  connectionId: 'SELECT CAST(pg_backend_pid() AS text) AS id',
  kill: (id) => `SELECT pg_terminate_backend(${id})`,
  findConnection: (id) => `SELECT 1 FROM pg_stat_activity WHERE pid = ${id}`,
  findOpen: `SELECT 1 FROM pg_stat_activity WHERE state LIKE 'idle in transaction%' AND datname = current_database()`,
  settings: `SELECT concat_ws(' ', current_setting('lock_timeout'), current_setting('idle_in_transaction_session_timeout'), current_setting('transaction_read_only')) AS settings`,
  controls: ['BEGIN', 'COMMIT', 'ROLLBACK', 'end;', '/* done */ ABORT', 'SELECT 1; COMMIT', 'COMMIT AND CHAIN'],
};

const mysql = (isMariadb) => ({
  connectionId: 'SELECT CAST(connection_id() AS CHAR) AS id',
  kill: (id) => `KILL ${id}`,
  findConnection: (id) => `SELECT 1 FROM information_schema.processlist WHERE id = ${id}`,
  findOpen: 'SELECT 1 FROM information_schema.innodb_trx',
  settings: `SELECT concat_ws(' ', @@autocommit, @@wait_timeout, @@innodb_lock_wait_timeout, ${isMariadb ? '@@tx_read_only, @@idle_transaction_timeout' : '@@transaction_read_only'}) AS settings`,
  controls: ['BEGIN', 'COMMIT', 'ROLLBACK', 'start transaction;', '/* done */ COMMIT WORK', 'COMMIT AND CHAIN'],
});

export function getRows(result) {
  const rows = result.rows ?? result;
  return Array.isArray(rows[0]) ? rows[0] : rows;
}

async function openTypeOrm(url, poolSize, entities) {
  const { DataSource } = await import('typeorm');
  const typeorm = await import('nestjs-locked/typeorm');
  const type = url.startsWith('postgres:') ? 'postgres' : 'mysql';
  const extra = type === 'mysql' ? { allowPublicKeyRetrieval: true } : {};
  const dataSource = await new DataSource({ type, url, poolSize, extra, entities }).initialize();
  return {
    client: dataSource,
    close: () => dataSource.destroy(),
    providers: [{ provide: DataSource, useValue: dataSource }],
    current: typeorm.currentTransaction,
    query: (manager, sql) => manager.query(sql),
    transaction: (work) => dataSource.transaction(work),
    savepoint: (manager, work) => manager.transaction(work),
    controls: ['startTransaction', 'commitTransaction', 'rollbackTransaction', 'release'].map(
      (method) =>
        ({ queryRunner }) =>
          // After `startTransaction()`, a rollback is no mistake: it rightly undoes the writes of that savepoint.
          method === 'rollbackTransaction' && queryRunner.transactionDepth > 1 ? undefined : queryRunner[method](),
    ),
  };
}

function useInjected(injected) {
  const methods = new AsyncLocalStorage();
  return {
    injected,
    current: () => injected,
    // The manual lists these cases: event handlers, and tasks that outlive the method, use the pool.
    isOutside: (tx) => tx === injected && !methods.getStore()?.isRunning,
    runListener: (listener) => methods.run(undefined, listener),
    runMethod(work) {
      const method = { isRunning: true };
      return methods.run(method, work).finally(() => (method.isRunning = false));
    },
  };
}

const openJoined = (open) => async (url, poolSize) => {
  const opened = await open(url, poolSize);
  return { ...opened, ...useInjected(opened.client), controls: [], waitsForNested: true };
};

/** Sends all queries to the data source, as an injected repository does. */
async function openJoinedTypeOrm(url, poolSize) {
  const opened = await openTypeOrm(url, poolSize);
  const dataSource = opened.providers[0].useValue;
  return {
    ...opened,
    ...useInjected(dataSource.manager),
    joinRepositories: true,
    controls: opened.controls.map((control) => () => control({ queryRunner: dataSource.createQueryRunner() })),
  };
}

async function openRegistered(name, url, poolSize) {
  const isCustom = name === 'a custom client';
  const opened = await openClient(isCustom ? 'Knex' : name, url, poolSize);
  const { client, transaction, query } = opened.transactions;
  const transactions = isCustom ? { client, transaction, query } : opened.transactions;
  // Each method is called on the transaction, or on the injected EntityManager of MikroORM.
  const targets = name.startsWith('MikroORM') ? [(tx) => tx, () => client] : [(tx) => tx];
  const methods = ['begin', 'beginTransaction', 'commit', 'rollback', 'release'];
  return {
    client,
    host: opened.txHost,
    close: opened.close,
    transactions,
    current: () => opened.txHost?.tx ?? currentTransaction(client),
    isOutside: (tx) => tx === client,
    async query(tx, sql) {
      // The adapter's own method would clear the state by which Sequelize refuses late queries, and avoid Prisma's batches.
      if (name === 'Sequelize') return await client.query(sql, { transaction: tx });
      // With mariadb 3, Sequelize fails on the rows of a query that has no type.
      if (name === 'Sequelize and mariadb')
        return await client.query(sql, { transaction: tx, type: /^(SELECT|SHOW)/.test(sql) ? 'SELECT' : 'RAW' });
      return await (name.includes('Prisma') ? tx.$queryRawUnsafe(sql) : query(tx, sql));
    },
    transaction,
    async savepoint(tx, work) {
      if (name.startsWith('Sequelize')) return await client.transaction({ transaction: tx }, work);
      const nest = tx.transactional ?? tx.$transaction ?? (name.startsWith('Kysely') ? undefined : tx.transaction);
      if (nest) return await nest.call(tx, work);
      await query(tx, 'SAVEPOINT own');
      await work(tx).catch(() => query(tx, 'ROLLBACK TO SAVEPOINT own'));
    },
    controls: targets.flatMap((getTarget) =>
      methods.map((method) => (tx) => {
        // After the fenced transaction, MikroORM's `begin()` rightly starts a new one.
        const context = tx.getTransactionContext?.();
        const startsOwn =
          method === 'begin' && (context?.isCompleted?.() || context?.isCommitted || context?.isRolledBack);
        return startsOwn ? undefined : getTarget(tx)[method]?.();
      }),
    ),
    ...(name.startsWith('MikroORM') && { failFlush: () => opened.write(1, null) }),
    // The manual lists this case: the library does not see the SQL of a custom client.
    allowsRawControl: isCustom,
  };
}

function openAdmin(url) {
  if (!url.startsWith('postgres:')) {
    const pool = createPool({ uri: url, connectionLimit: 20 });
    return { query: (sql) => pool.query(sql), connect: () => pool.getConnection(), end: () => pool.end() };
  }
  // The call, and not its rival, must be the first to notice a deadlock.
  return new Pool({ connectionString: url, max: 20, options: '-c deadlock_timeout=5s' });
}

export async function openSql({ client: name, url, adminUrl, poolSize, entities }) {
  const admin = openAdmin(adminUrl);
  const ask = async (sql) => getRows(await admin.query(sql));
  const [{ version }] = await ask('SELECT version() AS version');
  const sql = url.startsWith('postgres:') ? POSTGRES : mysql(/mariadb/i.test(version));
  const open = {
    TypeORM: openTypeOrm,
    'TypeORM with joinRepositories': openJoinedTypeOrm,
    'Prisma with joined queries': openJoined(openJoinedPrisma),
    'Drizzle with joined queries': openJoined(openJoinedDrizzle),
  }[name];
  const client = await (open ? open(url, poolSize, entities) : openRegistered(name, url, poolSize));
  const { query } = client;
  const rawControls = client.allowsRawControl ? [] : sql.controls.map((text) => (tx) => query(tx, text));
  const lockRow = (id) => `UPDATE accounts SET balance = balance + 1 WHERE id = ${id}`;

  return {
    ...client,
    ask,
    closeAdmin: () => admin.end(),
    controls: [...client.controls, ...rawControls].map((control) => async (tx) => {
      if (!client.isOutside?.(tx)) await control(tx);
    }),
    insert: (tx, entry) => query(tx, `INSERT INTO entries VALUES ('${entry}')`),
    read: (tx) => query(tx, 'SELECT 1 AS one'),
    fail: (tx) => query(tx, 'INSERT INTO accounts VALUES (1, 0)'),
    ...(sql === POSTGRES && {
      failCommit: (tx, code) => query(tx, `INSERT INTO deferred_codes VALUES (${code}), (${code})`),
    }),
    insertFence: (key, token) => ask(`INSERT INTO nestjs_locked_fences VALUES ('${key}', 'memory', ${token}, 0)`),
    listEntries: async () => (await ask('SELECT entry FROM entries')).map(({ entry }) => entry),
    hasOpenTransaction: async () => (await ask(sql.findOpen)).length > 0,

    /** Creates a row that the parts of a call share. Its row lock does not separate them. */
    async createCounter(first, callId) {
      const where = `WHERE id = ${-callId}`;
      const read = async (tx) =>
        Number(getRows(await query(tx, `SELECT balance FROM accounts ${where} FOR UPDATE`))[0].balance);
      await query(first, `INSERT INTO accounts VALUES (${-callId}, 0)`);
      return {
        read,
        raise: async (tx) => await query(tx, `UPDATE accounts SET balance = ${(await read(tx)) + 1} ${where}`),
      };
    },

    async disconnect(tx) {
      const [{ id }] = getRows(await query(tx, sql.connectionId));
      await ask(sql.kill(id));
      while ((await ask(sql.findConnection(id))).length > 0) await sleep(5);
    },

    /** Makes a rival wait for a row of `tx`. The step `deadlock` then waits for a row of the rival. */
    async prepareDeadlock(tx, callId) {
      const [ours, ...theirs] = Array.from({ length: 30 }, (_, i) => 100 * callId + i);
      await ask(`INSERT INTO accounts VALUES (${ours}, 0)`);
      await query(tx, lockRow(ours));
      const rival = await admin.connect();
      await rival.query('BEGIN');
      // MySQL rolls back the transaction that has written less.
      await rival.query(`INSERT INTO accounts VALUES ${theirs.map((id) => `(${id}, 0)`).join()}`);
      const end = () => rival.query('ROLLBACK').then(() => rival.release());
      const ended = rival.query(lockRow(ours)).then(end, end);
      await ask('SELECT 1');
      return { ended, deadlock: (victim) => query(victim, `INSERT INTO accounts VALUES (${theirs[0]}, 0)`) };
    },

    /** Reads the settings of all connections, and what `readMore` returns for each. Hangs if the pool has lost one. */
    async describePool(readMore) {
      const settings = [];
      let finish;
      const finished = new Promise((resolve) => (finish = resolve));
      const read = async (tx) => {
        const [row] = getRows(await query(tx, sql.settings));
        if (settings.push(`${row.settings} ${(await readMore?.(tx)) ?? ''}`.trim()) === poolSize) finish();
        await finished;
      };
      await Promise.all(Array.from({ length: poolSize }, () => client.transaction(read)));
      return JSON.stringify(settings.sort());
    },
  };
}
