import { currentTransaction, fencedTransaction } from 'nestjs-locked/fencing';
import { hasMethods } from '../../../../lib/fencing/transaction/client/transaction-client.js';
import { type Query, withSql } from '../../clients/with-sql.js';
import { Gate } from '../../gate.js';
import { startBank } from '../bank.fixture.js';
import { openClient } from '../open-client.mjs';
import type { ServerEngine, SqlClient, SqlDatabase, Subject, TestDatabase, Work } from './rule.js';

export const RESET = [
  'DELETE FROM nestjs_locked_fences',
  'DELETE FROM accounts',
  'INSERT INTO accounts VALUES (1, 100), (2, 100), (3, 100)',
];

export const DEFERRED_CODES_DDL = 'CREATE TABLE deferred_codes (code int UNIQUE DEFERRABLE INITIALLY DEFERRED)';

/** After an INSERT, COMMIT fails with `statement_completion_unknown`. This imitates a proxy that has lost its server. */
const UNKNOWN_OUTCOMES_DDL = `
  CREATE TABLE unknown_outcomes (id int);
  CREATE FUNCTION fail_commit() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN RAISE 'no answer' USING ERRCODE = '40003'; END $$;
  CREATE CONSTRAINT TRIGGER fail_commit AFTER INSERT ON unknown_outcomes INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION fail_commit()`;

export function inspectWithSql(query: Query): Omit<TestDatabase, 'engine' | 'url'> {
  return {
    balances: async () => (await query('SELECT balance FROM accounts ORDER BY id')).map((row) => row['balance']),
    async listFences() {
      const rows = await query('SELECT resource, backend, token FROM nestjs_locked_fences ORDER BY resource');
      return rows.map((row) => Object.values(row).join(' '));
    },
    insertFence: (key, backend, token) =>
      query(`INSERT INTO nestjs_locked_fences VALUES ('${key}', '${backend}', ${token}, 0)`),
  };
}

/** Starts a server for the enclosing `describe` block. It keeps one connection, because connecting takes longer than a rule. */
export function useSqlDatabase(engine: ServerEngine): SqlDatabase {
  const ended = new Gate();
  let send: Query;
  let stop: () => Promise<void>;
  const query: Query = (sql, values) => send(sql, values);
  const database = { engine, url: '', query, ...inspectWithSql(query) };

  beforeAll(async () => {
    const bank = await startBank(
      engine,
      engine === 'postgres'
        ? {
            deferred_codes: DEFERRED_CODES_DDL,
            unknown_outcomes: UNKNOWN_OUTCOMES_DDL,
          }
        : { drafts: 'CREATE TABLE drafts (id int)' },
    );
    database.url = bank.url;
    send = await new Promise((onConnected, onFailed) => {
      const connection = withSql(bank.adminUrl, (admin) => (onConnected(admin), ended.opened)).catch(onFailed);
      stop = () => connection.then(bank.stop);
    });
    // TRUNCATE needs this privilege.
    if (engine === 'mariadb') await query(`GRANT DROP ON drafts TO ${new URL(bank.url).username}`);
  }, 600_000);
  beforeEach(async () => {
    for (const sql of RESET) await query(sql);
  });
  afterEach(() => query('ROLLBACK'));
  afterAll(() => (ended.open(), stop()));
  return database;
}

/** Returns the members of a client that only send SQL. */
export function operateWithSql(query: SqlClient['query']): Pick<SqlClient, 'query' | 'insert' | 'listEndings'> {
  return {
    query,
    insert: (tx, id) => query(tx, `INSERT INTO accounts VALUES (${id}, 0)`),
    listEndings: (end) => [(tx) => query(tx, end.toUpperCase())],
  };
}

/** @param name A client of open-client.mjs. */
export function registeredClient(name: string, database: SqlDatabase): Subject<SqlClient, SqlDatabase> {
  return {
    name,
    database,
    async open(poolSize) {
      const { transactions, txHost, read, write, writeInjected, query, close } = await openClient(
        name,
        database.url,
        poolSize,
      );
      const withText = operateWithSql(async (tx, sql) => await transactions.query(tx, sql));
      let canEndItself = false;
      await transactions.transaction(async (tx) => (canEndItself = hasMethods(tx, 'commit', 'rollback')));
      return {
        ...withText,
        insert: (query ? operateWithSql(query) : withText).insert,
        module: { options: { transactions } },
        transact: (held, work, options = {}) => fencedTransaction(transactions, held, options, work),
        transactUnfenced: async (work) => await transactions.transaction(work),
        current: () => currentTransaction(transactions),
        listEndings(end) {
          const callMethod: Work = (tx) => (tx as Record<typeof end, () => Promise<void>>)[end]();
          return [...withText.listEndings(end), ...(canEndItself ? [callMethod] : [])];
        },
        read,
        write,
        writeInjected,
        hasHost: txHost !== undefined,
        close,
      };
    },
  };
}
