import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';

/** Options of a driver, by the names that the driver has for them. */
export type DriverOptions = Readonly<Record<string, unknown>>;

/**
 * Opens a pool of the driver for locks alone. The driver itself may do that, or whatever the application reaches its database by.
 *
 * @param own what locks need. It goes before the options of the user, which say how to reach the server
 */
export type OpenPool<P> = (own: DriverOptions) => Promise<P>;

/** What a dialect of a database server is told. */
export interface ServerSettings<P> {
  readonly openPool: OpenPool<P>;
  readonly table: string;
  /** Make the table when it is missing. */
  readonly createTable: boolean;
  /** Connections for locks alone, ≥ 2. */
  readonly poolSize: number;
  /** Told what is wrong with the server's configuration. */
  readonly onWarning: (message: string) => void;
}

/** After so long the driver gives a statement or a connection up, and drops the connection: no longer than the caller waits. */
export const DRIVER_TIMEOUT_MS = 0.85 * OPERATION_TIMEOUT_MS;

/** Runs one statement, which has no values. */
export type RunSql = (sql: string) => Promise<unknown>;

/** Has the pool closed again when what is checked of the server does not do. */
export async function closeOnError<T>(check: Promise<T>, close: () => Promise<unknown>): Promise<T> {
  try {
    return await check;
  } catch (error) {
    await close();
    throw error;
  }
}

/** What the driver says when a table cannot be made: because nobody may, or because another has just made it. */
interface CreateTableErrorCodes {
  readonly forbidden: readonly string[];
  readonly existing: readonly string[];
}

/** A table, and what is needed to make it. */
interface TableSpec {
  /** Quoted. */
  readonly table: string;
  /** Any one of its columns. */
  readonly column: string;
  /** Where it is to be made when it is missing. */
  readonly ddl: string | undefined;
  readonly createErrors: CreateTableErrorCodes;
}

/** Sees to it that the table is there, and that this role may use it. */
export async function prepareTable(
  run: RunSql,
  { table, column, ddl, createErrors: refusals }: TableSpec,
): Promise<void> {
  const refusal = ddl === undefined ? undefined : await makeTable(run, ddl, refusals);
  await checkRights(run, table, column, refusal);
}

/**
 * Makes a table where there is none.
 *
 * @returns why this role may make none: there may be one already
 */
async function makeTable(run: RunSql, ddl: string, { forbidden, existing }: CreateTableErrorCodes): Promise<unknown> {
  try {
    await run(ddl);
  } catch (error) {
    const code = String(unwrapDriverError(error).code);
    if (forbidden.includes(code)) return error;
    if (!existing.includes(code)) throw error;
  }
  return undefined;
}

/**
 * Does nothing, but only for who may do it: a right that is missing shows at boot, not in the first release.
 *
 * @param refusal why the table could not be made, if it was to be
 */
async function checkRights(run: RunSql, table: string, column: string, refusal: unknown): Promise<void> {
  try {
    await run(`SELECT 1 FROM ${table} WHERE 1 = 0`);
  } catch (error) {
    if (refusal === undefined) throw error;
    const message = `The table ${table} cannot be used, and this role may not make one. Have a migration make it, or grant CREATE.`;
    throw new LockBackendError(message, { outcome: 'not-applied', cause: refusal });
  }
  await run(`INSERT INTO ${table} SELECT * FROM ${table} WHERE 1 = 0`);
  await run(`UPDATE ${table} SET ${column} = ${column} WHERE 1 = 0`);
  await run(`DELETE FROM ${table} WHERE 1 = 0`);
}
