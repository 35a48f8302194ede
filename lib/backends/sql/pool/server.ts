/*
 * What the dialects of PostgreSQL and MySQL share: their settings, their timeouts, and the steps that create and check
 * their tables at startup. The marks table is the second table, for small records such as those of jobs and heartbeats.
 */

import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import { systemClock } from '../../../core/time/clock.js';
import { withTimeout } from '../../../core/time/watchdog.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';

/** Options under the driver's own names. */
export type DriverOptions = Readonly<Record<string, unknown>>;

/**
 * Opens a driver pool that only the lock backend uses, either directly or through TypeORM.
 *
 * @param overrides the options that the backend requires. They take precedence over the user's connection options
 */
export type OpenPool<P> = (overrides: DriverOptions) => Promise<P>;

/** The settings of the PostgreSQL and MySQL dialects. */
export interface ServerSettings<P> {
  readonly openPool: OpenPool<P>;
  readonly table: string;
  /** Whether to create missing tables. */
  readonly createTable: boolean;
  /** The size of the backend's own pool, at least 2. */
  readonly poolSize: number;
  /** Receives warnings about the server's configuration. */
  readonly onWarning: OnWarning;
}

/** The driver's timeout for a statement or a connection attempt, after which it drops the connection. */
export function getDriverTimeoutMs(operationTimeoutMs = OPERATION_TIMEOUT_MS): number {
  return Math.round(TIMEOUT_SHARES.sqlDriver * operationTimeoutMs);
}

/**
 * How long a connection is silent before TCP sends a keep-alive probe. The operating system's default is 2 hours, but
 * NAT gateways and load balancers forget an idle connection within minutes.
 */
export const KEEP_ALIVE_MS = 10_000;

/** How long a pool waits for a graceful disconnect when it closes, before it destroys the sockets. */
export const CLOSE_TIMEOUT_MS = 500;

/**
 * How long an opening backend waits for the creation of the marks table, as shares of `operationTimeout`. `statement`
 * counts from the start of the statement, and `opening` from when the backend began to open. `opening` is below
 * `TIMEOUT_SHARES.sqlRetries`, after which the backend would fail to open.
 */
const MARK_TABLE_SHARES = { statement: 0.25, opening: 0.8 };

/** Runs one statement without parameters. */
export type RunSql = (sql: string) => Promise<unknown>;

/** Awaits the startup checks of a server, and closes the pool if they fail. */
export async function closeOnError<T>(check: Promise<T>, close: () => Promise<unknown>): Promise<T> {
  try {
    return await check;
  } catch (error) {
    await close();
    throw error;
  }
}

/** The driver's error codes for the expected failures while a table is created. */
interface CreateTableErrorCodes {
  /** The table does not exist yet. */
  readonly missing: readonly string[];
  /** The role lacks a privilege. */
  readonly forbidden: readonly string[];
  /** Another process has just created the table. */
  readonly existing: readonly string[];
}

interface TableSpec {
  /** The quoted name. */
  readonly table: string;
  /** Any column of the table, for the test of the UPDATE privilege. */
  readonly column: string;
  /** The statement that creates the table; `undefined` if a missing table must not be created. */
  readonly ddl: string | undefined;
  readonly createErrors: CreateTableErrorCodes;
  /**
   * Replaces the read that fails on a missing table, for a pool that closes a connection after such an error. If it
   * returns `undefined`, that read decides.
   */
  readonly isReadable?: () => Promise<boolean | undefined>;
}

/**
 * Creates the table if `ddl` is given, and checks that it exists and that this role may read and write it.
 *
 * @returns whether the table is new
 */
export async function prepareTable(run: RunSql, spec: TableSpec): Promise<boolean> {
  const { table, column, ddl, createErrors } = spec;
  const isNew = ddl !== undefined && !(await isReadable(run, spec));
  // Also for a readable table: PostgreSQL may have found that one in a later schema of the search path.
  const createError = ddl === undefined ? undefined : await tryCreateTable(run, ddl, createErrors);

  // A table that this role has just created needs no separate read, because `checkWritable` reads it too.
  if (ddl === undefined || (isNew && createError !== undefined)) await checkReadable(run, table, createError);
  await checkWritable(run, table, column);
  return isNew;
}

/**
 * Creates the marks table together with a new lock table, so that other processes, such as the CLI, find it. If the
 * lock table already exists, the marks table may be meant to come from a migration, or to belong to another role, so it
 * is not created early.
 *
 * Plain locks do not need that table, so this must not fail their startup. The table's first use repeats the statement,
 * and reports its error. A statement that is slow, for example behind an open migration, continues in the background.
 *
 * @param openedAt when the backend began to open, in monotonic ms
 */
export async function createMarkTableEarly(
  run: RunSql,
  ddl: string,
  openedAt: number,
  operationTimeoutMs = OPERATION_TIMEOUT_MS,
): Promise<void> {
  const remainingMs = openedAt + MARK_TABLE_SHARES.opening * operationTimeoutMs - systemClock.mono();
  // On a distant server, the statement would occupy the only open connection, and delay the first request.
  if (remainingMs <= 0) return;

  const creating = run(ddl).catch(() => undefined);
  await withTimeout(creating, Math.min(MARK_TABLE_SHARES.statement * operationTimeoutMs, remainingMs));
}

/**
 * Creates the table if it does not exist.
 *
 * @returns the error if the role lacks the CREATE privilege. That is not fatal, because the table may already exist
 */
async function tryCreateTable(
  run: RunSql,
  ddl: string,
  { forbidden, existing }: CreateTableErrorCodes,
): Promise<unknown> {
  try {
    await run(ddl);
  } catch (error) {
    const code = String(unwrapDriverError(error).code);
    if (forbidden.includes(code)) return error;
    if (!existing.includes(code)) throw error;
  }

  return undefined;
}

async function isReadable(run: RunSql, spec: TableSpec): Promise<boolean> {
  const {
    table,
    createErrors: { missing, forbidden },
  } = spec;
  const answer = await spec.isReadable?.();
  if (answer !== undefined) return answer;

  try {
    await checkReadable(run, table);
    return true;
  } catch (error) {
    if (![...missing, ...forbidden].includes(String(unwrapDriverError(error).code))) throw error;
    return false;
  }
}

/** @param createError the privilege error of CREATE TABLE, if there was one */
async function checkReadable(run: RunSql, table: string, createError?: unknown): Promise<void> {
  try {
    await run(`SELECT 1 FROM ${table} WHERE 1 = 0`);
  } catch (error) {
    if (createError === undefined) throw error;
    const message = `The table ${table} is missing or not readable, and this role may not create it. Create it with a migration, or grant the CREATE privilege.`;
    throw new LockBackendError(message, { outcome: 'not-applied', cause: createError });
  }
}

/**
 * Runs statements that match no rows, so that a missing privilege is reported at startup instead of at the first
 * release.
 */
async function checkWritable(run: RunSql, table: string, column: string): Promise<void> {
  await run(`INSERT INTO ${table} SELECT * FROM ${table} WHERE 1 = 0`);
  await run(`UPDATE ${table} SET ${column} = ${column} WHERE 1 = 0`);
  await run(`DELETE FROM ${table} WHERE 1 = 0`);
}
