// Adds the steps and observations of the differential test to those of the accounting test.
import { setTimeout as sleep } from 'node:timers/promises';
import { getRows, openSql } from '../accounting/sql.database.mjs';
import { createTypeOrmEntities, getClientSteps } from './sql.clients.mjs';

/** How long the server may take to notice that a client has closed its connections. */
const CLOSE_MS = 3_000;

const POSTGRES = {
  isolation: "SELECT current_setting('transaction_isolation') AS level",
  setVariable: (value) => `SET app.tenant = '${value}'`,
  variable: "SELECT current_setting('app.tenant', true) AS tenant",
  connections: `SELECT pid AS id FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`,
};

const MYSQL = {
  isolation: "SHOW VARIABLES LIKE 't%isolation'",
  setVariable: (value) => `SET @tenant = '${value}'`,
  variable: 'SELECT CAST(@tenant AS CHAR(9)) AS tenant',
  connections: 'SELECT id AS id FROM information_schema.processlist WHERE db = database() AND id <> connection_id()',
};

export async function openSqlSteps(options) {
  const isPostgres = options.url.startsWith('postgres:');
  const sql = isPostgres ? POSTGRES : MYSQL;
  const entities = options.client.startsWith('TypeORM') ? await createTypeOrmEntities() : undefined;
  const db = await openSql({ ...options, entities });
  const clientSteps = await getClientSteps(options.client, db, isPostgres);
  const { ask, query } = { ...db, ...clientSteps };
  const select = async (tx, text) => getRows(await query(tx, text));
  const send = async (tx, text) => void (await query(tx, text));
  async function takeVariable(tx) {
    const [{ tenant }] = await select(tx, sql.variable);
    if (tenant) await send(tx, sql.setVariable(''));
    return tenant;
  }

  return {
    ...db,
    drainsOnClose: isPostgres,
    insert: (tx, entry) => send(tx, `INSERT INTO entries VALUES ('${entry}')`),
    fail: (tx) => send(tx, 'INSERT INTO accounts VALUES (1, 0)'),
    update: (tx, amount) => send(tx, `UPDATE accounts SET balance = balance + ${amount} WHERE id = 1`),
    async create(tx, { id, balance }, orders) {
      await send(tx, `INSERT INTO accounts VALUES (${id}, ${balance})`);
      await send(tx, `INSERT INTO orders VALUES ${orders.map((order) => `(${order.id}, ${id})`).join()}`);
    },
    load: (tx) => select(tx, 'SELECT o.*, balance FROM orders o JOIN accounts a ON a.id = owner ORDER BY o.id'),
    sendInvalid: (tx) => send(tx, 'SELECT missing FROM accounts'),
    readIsolation: (tx) => select(tx, sql.isolation),
    setVariable: (tx) => send(tx, sql.setVariable('acme')),
    ...clientSteps,

    raiseFence: () => ask('UPDATE nestjs_locked_fences SET token = token + 1000000000'),

    async reset() {
      for (const table of ['nestjs_locked_fences', 'entries', 'orders', 'accounts']) await ask(`DELETE FROM ${table}`);
      await ask('INSERT INTO accounts VALUES (1, 100)');
    },

    /** Hangs if a transaction stays open. MySQL caches its list of transactions, so the locking reads wait there. */
    async readRows() {
      while (isPostgres && (await db.hasOpenTransaction())) await sleep(5);
      const read = (table) => ask(`SELECT * FROM ${table} ORDER BY 1 FOR UPDATE`);
      await read('nestjs_locked_fences');
      return { entries: await read('entries'), accounts: await read('accounts'), orders: await read('orders') };
    },

    describePool: () => db.describePool(takeVariable),

    async describeClosedPool() {
      // Any use of a closed PrismaClient opens its pool again, even its own COMMIT.
      if (options.client.startsWith('Prisma')) await db.close();
      for (const deadline = performance.now() + CLOSE_MS; performance.now() < deadline; await sleep(5)) {
        if ((await ask(sql.connections)).length === 0) return 'no connections';
      }
      return 'open connections';
    },
  };
}
