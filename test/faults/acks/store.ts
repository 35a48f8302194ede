import type { Provider } from '@nestjs/common';
import type { LockModuleOptions } from 'nestjs-locked';
import { currentTransaction, fenceTableDdl } from 'nestjs-locked/fencing';
import { DataSource } from 'typeorm';
import { withSql } from '../../support/clients/with-sql.js';
import { openClient } from '../../support/fencing/open-client.mjs';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { type SqlDatabase, startSqlDatabase } from '../../support/servers/sql-database.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** The database client of one consumer, which stores the IDs of its events. */
export interface Store {
  readonly providers?: Provider[];
  readonly options?: Pick<LockModuleOptions, 'transactions'>;
  /** Fails if the ID is already stored. */
  insert(id: string): Promise<unknown>;
  /** Makes the server refuse the COMMIT of the current transaction. */
  failCommit(): Promise<unknown>;
  /** Lets the next COMMIT take effect, although the client gets an error. */
  hideCommit(): unknown;
  /** Reads outside the transaction. */
  has(id: string): Promise<boolean>;
  close(): Promise<unknown>;
}

export interface SqlStore extends Store {
  readonly proxy: TcpProxy;
  /** Runs in the current transaction. */
  query(sql: string): Promise<unknown>;
  /** Makes the next COMMIT fail that stores a row in `payment`, the table of the manual's examples. */
  failNextPayment(): Promise<unknown>;
  /** Makes the next `count` queries fail that store a row in `payment`. */
  failPaymentQueries(count: number): Promise<unknown>;
  listPayments(): Promise<unknown[]>;
}

const TABLES = {
  nestjs_locked_fences: fenceTableDdl('postgres'),
  events: 'CREATE TABLE events (id text PRIMARY KEY)',
  deferred: 'CREATE TABLE deferred (id bigint UNIQUE DEFERRABLE INITIALLY DEFERRED)',
  payment: "CREATE TABLE payment (id text PRIMARY KEY CHECK (id <> 'invalid'))",
  attempt: 'CREATE TABLE attempt (id text PRIMARY KEY, count int)',
};

/** A rollback does not reset the sequence, so the trigger fails only once. */
const FAIL_NEXT_PAYMENT = `
  DROP SEQUENCE IF EXISTS commits;
  DROP FUNCTION IF EXISTS fail_once CASCADE;
  DELETE FROM payment;
  CREATE SEQUENCE commits;
  CREATE FUNCTION fail_once() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS
    $$ BEGIN IF nextval('commits') = 1 THEN RAISE 'COMMIT has failed.'; END IF; RETURN NULL; END $$;
  CREATE CONSTRAINT TRIGGER fail_once AFTER INSERT ON payment INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION fail_once()`;

const createFailingQueries = (count: number): string => `
  CREATE SEQUENCE queries;
  CREATE FUNCTION fail_queries() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS
    $$ BEGIN IF nextval('queries') <= ${count} THEN RAISE 'The query has failed.'; END IF; RETURN NULL; END $$;
  CREATE TRIGGER fail_queries AFTER INSERT ON payment FOR EACH ROW EXECUTE FUNCTION fail_queries()`;

/** Starts PostgreSQL for the file, and returns a function that opens TypeORM, or a client of `openClient()`. */
export function usePostgresStores(): (client: string) => Promise<SqlStore> {
  let server: SqlDatabase;

  beforeAll(async () => {
    server = await startSqlDatabase('postgres');
    for (const [table, ddl] of Object.entries(TABLES)) await server.createTable(ddl, table);
  }, 180_000);
  afterAll(() => server.stop());

  return async (name) => {
    const proxy = await TcpProxy.start(server.url);
    const client = name === 'TypeORM' ? await openTypeOrm(proxy.url) : await openRegistered(name, proxy.url);
    const administer = (sql: string) => withSql(server.adminUrl, (query) => query(sql));
    return {
      ...client,
      proxy,
      insert: (id) => client.query(`INSERT INTO events VALUES ('${id}')`),
      failCommit: () => client.query('INSERT INTO deferred VALUES (txid_current()), (txid_current())'),
      hideCommit: () => void proxy.dropNextReply((request) => request.includes('COMMIT')),
      has: async (id) => (await administer(`SELECT 1 FROM events WHERE id = '${id}'`)).length > 0,
      failNextPayment: () => administer(FAIL_NEXT_PAYMENT),
      failPaymentQueries: (count) => administer(createFailingQueries(count)),
      listPayments: async () => (await administer('SELECT id FROM payment ORDER BY id')).map((row) => row['id']),
      close: () => client.close().then(() => proxy.close()),
    };
  };
}

type SqlClient = Pick<SqlStore, 'providers' | 'options' | 'query' | 'close'>;

async function openTypeOrm(url: string): Promise<SqlClient> {
  const source = await new DataSource({ type: 'postgres', url }).initialize();
  return {
    providers: [{ provide: DataSource, useValue: source }],
    query: (sql) => source.query(sql),
    close: () => source.destroy(),
  };
}

async function openRegistered(name: string, url: string): Promise<SqlClient> {
  const { transactions, close } = await openClient(name, url, 3);
  return {
    options: { transactions },
    query: async (sql) => await transactions.query(currentTransaction(transactions.client) as object, sql),
    close,
  };
}

export const untilStored = (store: SqlStore, id: string) => pollUntil('the event is stored', () => store.has(id));
