// The fencing check of PostgreSQL, MySQL and MariaDB. One upsert locks the rows of several keys and stores the higher
// token in each. The check passes if every row then has the holder's token.
//
// The statements have no parameters and return rows, because clients disagree on placeholders and on how they report
// affected rows. A key is written as hex digits, so its bytes do not depend on the connection's character set. Backend
// kinds and table names are validated identifiers.
//
// With a pool or TypeORM, BEGIN shares a message with the check, which on MariaDB is a compound statement. The callback
// starts only after the reply to that message, and the lock is released only after the reply to COMMIT.

import { isTickFence } from '../../core/recipes/jobs/runs/tick-fence.js';
import type { FencingToken } from './fencing-token.js';
import { createBackendMismatchError } from './raise-fences.js';
import { toHex } from './statement.js';
import { rejectStaleToken } from './stale-token.js';

/** Keeps a statement below about 250 kB. */
const MAX_KEYS_PER_STATEMENT = 100;

export type Row = Readonly<Record<string, unknown>>;

/** Upserts the rows of these fences in the given order, and returns their `id`, `backend` and `token`. */
export type Upsert = (fences: readonly FencingToken[]) => Promise<readonly Row[]>;

/**
 * Runs the fencing check for tokens in locking order.
 *
 * @returns the row of the first token
 * @throws StaleTokenError if a row stores a higher token
 * @throws LockUsageError if a row belongs to a different kind of backend
 */
export async function checkFences(fences: readonly FencingToken[], upsert: Upsert): Promise<Row> {
  let first: Row | undefined;
  for (const batch of toBatches(fences)) {
    const rows = new Map((await upsert(batch)).map((row) => [String(row['id']), row]));

    for (const fence of batch) {
      const row = rows.get(toHex(fence));
      if (String(row?.['backend']) !== fence.backend) throw createBackendMismatchError(fence);
      if (String(row?.['token']) !== String(fence.token)) throw rejectStaleToken(fence);
      first ??= row;
    }
  }

  return first ?? {};
}

/**
 * A statement may change a row only once. A job's tick has two tokens that share a row (see tick-fence.ts), so each
 * gets its own statement. Checked together, only the higher one would count, and the tick could commit again.
 */
function toBatches(fences: readonly FencingToken[]): FencingToken[][] {
  const batches: FencingToken[][] = [];

  for (const fence of fences) {
    const batch = batches.at(-1);
    const needsOwn = isTickFence(fence) || batch?.at(-1)?.storeKey === fence.storeKey;
    if (batch && !needsOwn && batch.length < MAX_KEYS_PER_STATEMENT) batch.push(fence);
    else batches.push([fence]);
  }

  return batches;
}

/**
 * Also sets the timeouts of the transaction. The lock timeout already applies to this statement.
 *
 * @param timeoutMs `undefined` turns them off.
 * @param columns Further expressions to return.
 */
export function buildPostgresUpsert(
  table: string,
  fences: readonly FencingToken[],
  timeoutMs: number | undefined,
  ...columns: string[]
): string {
  const timeout = timeoutMs === undefined ? 0 : Math.max(1, Math.floor(timeoutMs));
  const set = (name: string): string => `set_config('${name}', '${timeout}', true)`;
  const values = fences.map((fence, i) => `(${i}, '${toHex(fence)}', '${fence.backend}', ${fence.token})`);
  const returned = ["encode(convert_to(resource, 'UTF8'), 'hex') AS id", 'backend', 'CAST(token AS text) AS token'];
  return (
    `INSERT INTO ${table} AS fence (resource, backend, token, raised) ` +
    `SELECT convert_from(decode(id, 'hex'), 'UTF8'), backend, token, 1 ` +
    `FROM (SELECT ${set('lock_timeout')}, ${set('idle_in_transaction_session_timeout')}) AS timeouts, ` +
    `(VALUES ${values.join(', ')}) AS tokens (place, id, backend, token) ORDER BY place ` +
    'ON CONFLICT (resource) DO UPDATE SET token = GREATEST(fence.token, excluded.token), raised = fence.raised + 1 ' +
    `RETURNING ${[...returned, ...columns].join(', ')}`
  );
}

/**
 * An UPDATE followed by an INSERT would lock a gap in the index, and deadlock with the first checks of other keys. The
 * upsert locks a gap only if it waits for a new row whose transaction then rolls back.
 */
export function buildMysqlUpsert(table: string, fences: readonly FencingToken[]): string {
  const values = fences.map((fence) => `(X'${toHex(fence)}', '${fence.backend}', ${fence.token}, 1)`);
  return (
    `INSERT INTO ${table} (resource, backend, token, raised) VALUES ${values.join(', ')} ` +
    'ON DUPLICATE KEY UPDATE token = GREATEST(token, VALUES(token)), raised = raised + 1'
  );
}

/**
 * Reads rows back, each by its primary key. For `IN (…)`, the server may scan a small table and lock all of its rows.
 * A read without FOR UPDATE would start the transaction's snapshot before the rows of later keys are locked.
 */
export function buildMysqlRead(table: string, fences: readonly FencingToken[], { locks = true } = {}): string {
  const columns = 'backend, CAST(token AS CHAR) AS token, CAST(raised AS CHAR) AS raised';
  const selects = fences
    .map(toHex)
    .map((hex) => `SELECT '${hex}' AS id, ${columns} FROM ${table} WHERE resource = X'${hex}'`)
    .map((select) => (locks ? `${select} FOR UPDATE` : select));
  return selects.length === 1 ? selects.join() : `(${selects.join(') UNION ALL (')})`;
}

/** Whether the SQL contains the columns that {@link buildPostgresUpsert} and {@link buildMysqlRead} return. */
export function readsFences(sql: string): boolean {
  return sql.includes(' AS id, backend, CAST(token AS ');
}

/** Makes one statement of several on MariaDB. It stops at the first error. */
export function buildCompound(statements: readonly string[]): string {
  return `BEGIN NOT ATOMIC ${statements.join('; ')}; END`;
}
