import { LockBackendError } from '../../../core/contract/errors.js';
import { quoteIdentifier } from '../../../sql-common/engine.js';
import { ConnectionScheduler } from '../pool/connection-scheduler.js';
import type { Dialect, LockTable } from '../table/lock-table.js';
import { markTableName } from '../marks/mark-table.name.js';
import { markStatements, buildMarkTableDdl } from '../marks/mark.statements.js';
import { MarkTable } from '../marks/mark.table.js';
import { DRIVER_TIMEOUT_MS, closeOnError, prepareTable, type RunSql, type ServerSettings } from '../pool/server.js';
import { diagnosePostgres } from '../../../sql-common/postgres.diagnosis.js';
import { type PgClient, type PgPool, PreparedStatements, sendQuery } from './postgres.pool.js';
import { lockTableDdl, postgresMarkDialect, postgresStatements } from './postgres.statements.js';
import { PostgresTable } from './postgres.table.js';
import { WakeChannel } from './wake-channel.js';

const OLDEST_VERSION = 13;

const REFUSALS = { forbidden: ['42501'], existing: ['23505', '42P07', '42710'] };

export interface PostgresSettings extends ServerSettings<PgPool> {
  readonly schema: string | undefined;
  /** Where to LISTEN, when not where the statements go; `false`: waiters poll. */
  readonly listen: string | boolean;
}

/** PostgreSQL through pg: a small pool of our own, and one connection to listen. */
export class PostgresDialect implements Dialect {
  readonly name = 'postgres';
  readonly hasQueue = true;
  readonly diagnose = diagnosePostgres;
  readonly #table: string;
  readonly #markTable: string;

  constructor(private readonly settings: PostgresSettings) {
    this.#table = quoteIdentifier('postgres', settings.schema, settings.table);
    this.#markTable = quoteIdentifier('postgres', settings.schema, markTableName(settings.table));
  }

  async open(): Promise<LockTable> {
    const pool = await this.settings.openPool({
      max: this.settings.poolSize,
      query_timeout: DRIVER_TIMEOUT_MS,
      connectionTimeoutMillis: DRIVER_TIMEOUT_MS,
      // Idle connections are no reason for a process to live on.
      allowExitOnIdle: true,
      keepAlive: true,
    });
    const checked = this.#check(pool).then(() => this.#notifies(pool));
    return this.#tableOf(pool, await closeOnError(checked, () => pool.end()));
  }

  #tableOf(pool: PgPool, notifies: boolean): LockTable {
    const { table, poolSize, listen } = this.settings;
    const lanes = new ConnectionScheduler(poolSize, DRIVER_TIMEOUT_MS);
    const sql = postgresStatements(this.#table, notifies);
    const prepared = new PreparedStatements(pool);
    const wakeChannel = new WakeChannel({
      channel: table,
      createClient: listen === false || !notifies ? undefined : () => this.#listener(pool),
      onConnectError: this.#refusal(),
      notify: (payload) => lanes.run('seeker', () => prepared.run(sql.notify, { channel: table, payload })),
    });
    return new PostgresTable(pool, sql, prepared, lanes, wakeChannel, this.#marksOf(pool, lanes));
  }

  #marksOf(pool: PgPool, lanes: ConnectionScheduler): MarkTable {
    const table = this.#markTable;
    const prepared = new PreparedStatements(pool);
    return new MarkTable(markStatements(table, postgresMarkDialect), {
      prepare: () =>
        this.#prepare(
          (text) => sendQuery(pool, { text }),
          table,
          'mark',
          buildMarkTableDdl(table, postgresMarkDialect),
        ),
      isMissing: (error) => diagnosePostgres(error).kind === 'unprepared',
      run: async (statement, params) => (await lanes.run('holder', () => prepared.run(statement, params))).rows[0],
    });
  }

  /** An unconnected client for LISTEN. A `listen` URL inherits TLS, the user and that user's password from the pool. */
  #listener(pool: PgPool): PgClient {
    const { listen } = this.settings;
    // An unconnected client shows how pg has resolved the options, the URL and the environment.
    const ofPool = new pool.Client(pool.options);
    if (typeof listen !== 'string') return ofPool;
    const { user, password, ssl } = ofPool;
    const url = new URL(listen);
    if (url.username === '' && user !== undefined) url.username = encodeURIComponent(user);
    const timeouts = { connectionTimeoutMillis: DRIVER_TIMEOUT_MS, query_timeout: DRIVER_TIMEOUT_MS };
    const client = new pool.Client({ ssl, ...timeouts, connectionString: url.href });
    // The password may be a function, which a URL cannot carry.
    if (url.password === '' && client.user === user) client.password = password;
    return client;
  }

  /** Tells once why it cannot listen where the user wants it to, unless that may pass. */
  #refusal(): (error: unknown) => void {
    const { listen, onWarning } = this.settings;
    let isTold = typeof listen !== 'string';
    return (error) => {
      const { kind: trouble, message } = diagnosePostgres(error);
      if (isTold || trouble !== 'fault') return;
      isTold = true;
      onWarning(`Waiters poll, because nothing can be heard at the URL of \`listen\`. ${message}`);
    };
  }

  /** Servers that only speak like PostgreSQL may not have it, and a role may have no right to it: every release would fail. */
  async #notifies(pool: PgPool): Promise<boolean> {
    const { table, listen, onWarning } = this.settings;
    try {
      await sendQuery(pool, { text: 'SELECT pg_notify($1, $2)', values: [table, ''] });
      return true;
    } catch (error) {
      if (diagnosePostgres(error).kind !== 'fault') throw error;
      if (listen !== false) {
        onWarning(
          'This role cannot call pg_notify: nobody is told of a release, and waiters poll. `listen: false` says so.',
        );
      }
      return false;
    }
  }

  #prepare(run: RunSql, table: string, column: string, ddl: string): Promise<void> {
    const wanted = this.settings.createTable ? ddl : undefined;
    return prepareTable(run, { table, column, ddl: wanted, createErrors: REFUSALS });
  }

  /** What would only show later, in the middle of a night. */
  async #check(pool: PgPool): Promise<void> {
    const run = (text: string) => sendQuery(pool, { text });
    await this.#prepare(run, this.#table, 'owner', lockTableDdl(this.#table));
    const { rows } = await run(
      `SELECT current_setting('server_version_num')::int / 10000, getdatabaseencoding(), current_setting('synchronous_commit')`,
    );
    const [version, encoding, commit] = (rows[0] ?? []).map(String);
    const refuse = (message: string) => new LockBackendError(message, { outcome: 'not-applied', backend: this.name });
    if (Number(version) < OLDEST_VERSION) {
      throw refuse(`PostgreSQL ${String(version)} is too old: ${String(OLDEST_VERSION)} or newer is needed.`);
    }
    if (!['UTF8', 'SQL_ASCII'].includes(String(encoding))) {
      throw refuse(`The database is encoded in ${String(encoding)} and cannot keep every key. It must be UTF8.`);
    }
    if (commit === 'off') {
      this.settings.onWarning(
        'synchronous_commit is off: if PostgreSQL crashes, it forgets its last grants, and a key may be granted again.',
      );
    }
  }
}
