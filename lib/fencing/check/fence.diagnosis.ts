// Turns a database error of the fencing check into an error that says how to fix it, such as by creating the fence
// table. The startup check of that table gives the same advice.

import { isLockError, LockBackendError, type LockErrorContext } from '../../core/contract/errors.js';
import { type Diagnosis, type DriverError, unwrapDriverError } from '../../sql-common/diagnosis.js';
import type { SqlEngine } from '../../sql-common/engine.js';
import { diagnoseMysql } from '../../sql-common/mysql.diagnosis.js';
import { diagnosePostgres } from '../../sql-common/postgres.diagnosis.js';
import { buildHiddenTableQuery, ROW_SECURITY_ADVICE, ROW_SECURITY_ERROR } from '../../sql-common/row-security.js';
import { diagnoseSqlite } from '../../sql-common/sqlite.diagnosis.js';
import { DEFAULT_FENCE_TABLE, type FenceOptions, quoteFenceTable } from './fence.options.js';
import { getRows } from './result-rows.js';

const DIAGNOSES: Readonly<Record<SqlEngine, (error: unknown) => Diagnosis>> = {
  postgres: diagnosePostgres,
  mysql: diagnoseMysql,
  mariadb: diagnoseMysql,
  sqlite: diagnoseSqlite,
};

interface FenceTable extends Pick<FenceOptions, 'table' | 'schema'> {
  readonly engine: SqlEngine;
  /** The options of the data source, with TypeORM. */
  readonly typeorm?: { readonly entityPrefix?: string | undefined };
}

export const ROW_SECURITY_MESSAGE = `Row-level security rejects writes to the fence table. ${ROW_SECURITY_ADVICE}`;

/** A driver's error, as the adapter of a client has decoded it. */
export interface ClientError extends DriverError {
  /** Set for an error of the client itself, which the rules of the engines do not know. */
  readonly diagnosis?: Diagnosis;
  /** Whether the connection is closed only for this transaction, because the client has returned it to its pool. */
  readonly isBackInPool?: boolean;
}

/** Classifies a database error from the fencing check. */
export function diagnoseFenceError(engine: SqlEngine, error: unknown): Diagnosis {
  return (Object(error) as ClientError).diagnosis ?? DIAGNOSES[engine](error);
}

/** Wraps a database error from the fencing check in a `LockBackendError`. Returns any other error unchanged. */
export function toFenceError(
  error: unknown,
  fenceTable: FenceTable,
  context: LockErrorContext,
  driverError: unknown = error,
): unknown {
  if (isLockError(error) || !isDatabaseError(driverError)) return error;
  const { message, outcome, kind } = diagnoseFenceError(fenceTable.engine, driverError);
  return new LockBackendError(findFenceMessage(driverError, fenceTable) ?? message, {
    ...context,
    outcome,
    transient: kind === 'conflict' || kind === 'connection',
    unprepared: kind === 'unprepared',
    cause: error,
  });
}

/**
 * Queries the fence table, without reading or locking a row.
 *
 * @returns what is wrong with the table and how to fix it. `undefined` if the table is usable, or if the database cannot
 * be queried at the moment
 */
export async function findTableProblem(
  table: FenceTable,
  query: (sql: string) => Promise<unknown>,
  unwrap: (error: unknown) => unknown = unwrapDriverError,
): Promise<string | undefined> {
  try {
    await query(`SELECT resource, backend, token, raised FROM ${quoteFenceTable(table)} WHERE 1 = 0`);
  } catch (error) {
    const { kind } = diagnoseFenceError(table.engine, unwrap(error));
    return kind === 'unprepared' || kind === 'permanent' ? findFenceMessage(unwrap(error), table) : undefined;
  }

  if (table.engine !== 'postgres') return undefined;
  const [hidden] = await Promise.allSettled([query(buildHiddenTableQuery(quoteFenceTable(table)))]);
  return hidden.status === 'fulfilled' && getRows(hidden.value).length > 0 ? ROW_SECURITY_MESSAGE : undefined;
}

/** Replaces the general SQL messages that refer to the lock table or to a SQLite file that contains only locks. */
function findFenceMessage(error: unknown, fenceTable: FenceTable): string | undefined {
  const { engine, schema, table = DEFAULT_FENCE_TABLE } = fenceTable;
  const name = `\`${schema ? `${schema}.${table}` : table}\``;
  const howToCreate = describeHowToCreate(fenceTable);
  const messages: readonly (readonly [pattern: RegExp, message: string])[] = [
    [
      /^42P01|^ER_NO_SUCH_TABLE|no such table/,
      `The fence table ${name} does not exist. fencedTransaction() and \`transaction: true\` need it to store fencing tokens. ${howToCreate}`,
    ],
    [
      /^42703|^ER_BAD_FIELD_ERROR|no such column/,
      `The fence table ${name} does not have the expected columns. Check the table name, and compare the table with fenceTableDdl().`,
    ],
    [
      /^42501/,
      `The database role has no access to the fence table ${name}. Grant it SELECT, INSERT and UPDATE on the table.`,
    ],
    // MySQL and MariaDB do not reveal whether a table exists to a user who has no privileges on it.
    [
      /^ER_TABLEACCESS_DENIED_ERROR/,
      `The fence table ${name} does not exist, or the database user has no access to it. fencedTransaction() and \`transaction: true\` need SELECT, INSERT and UPDATE on it. ${howToCreate}`,
    ],
    [/^3F000/, `The schema of the fence table ${name} does not exist. Check the \`schema\` option of the DataSource.`],
    [
      /^SQLITE_(BUSY|LOCKED)/,
      'Timed out waiting for other transactions to unlock the SQLite database. Keep them short, and do not open another transaction around this one.',
    ],
    [/^SQLITE_FULL/, 'The disk that holds the SQLite database is full. Free some space.'],
    [/^SQLITE_READONLY/, 'The SQLite database is read-only. Check the permissions of the file and its directory.'],
    [/^SQLITE_/, 'The fencing check failed with a SQLite error. See `cause` for details.'],
  ];
  const { code, message } = unwrapDriverError(error);
  if (code === '42501' && ROW_SECURITY_ERROR.test(String(message))) return ROW_SECURITY_MESSAGE;
  return messages.find(
    ([pattern]) => pattern.test(String(code)) || (engine === 'sqlite' && pattern.test(String(message))),
  )?.[1];
}

function describeHowToCreate({ engine, schema, table = DEFAULT_FENCE_TABLE, typeorm }: FenceTable): string {
  const isDefault = table === DEFAULT_FENCE_TABLE;
  const args = schema ? [engine, table, schema] : isDefault ? [engine] : [engine, table];
  const ddl = `fenceTableDdl('${args.join("', '")}')`;

  if (!typeorm) {
    const command = isDefault ? `\`npx nestjs-locked schema ${engine} --fences\` or ` : '';
    const hint =
      engine === 'postgres'
        ? ' It must be in the search_path, which the `schema` option of PrismaPg does not change.'
        : '';
    return `Create it with the SQL from ${command}${ddl}.${hint}`;
  }

  const migration = isDefault
    ? 'the TypeORM migration CreateFences1767225600001'
    : 'a subclass of the TypeORM migration CreateFences1767225600001 that sets `table`';
  const hint = typeorm.entityPrefix ? ' fenceEntity() does not work with `entityPrefix`, which renames its table.' : '';
  return `Create it with ${migration}, or run the SQL from ${ddl}.${hint}`;
}

/** Recognises both a failed query, which TypeORM wraps, and a failed connection attempt, which it does not. */
function isDatabaseError(error: unknown): boolean {
  const { code, errno } = unwrapDriverError(error);
  return typeof code === 'string' || typeof errno === 'number';
}
