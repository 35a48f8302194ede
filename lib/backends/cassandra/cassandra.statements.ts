import { createHash } from 'node:crypto';
import { LockOptionsError } from '../../core/contract/errors.js';

const DEFAULT_TABLE = 'nestjs_locked';

/** The CQL statements for one lock table. */
export interface Statements {
  /** The quoted name of the table, with its keyspace. */
  readonly table: string;
  readonly create: string;
  /** Parameters: the ID. Always returns one row. */
  readonly read: string;
  /** Parameters: the TTL in seconds, the new version, the new text, the ID, and the expected version or `null`. */
  readonly swap: string;
}

/**
 * Returns the `CREATE TABLE` statement for the lock table, for use in your own migrations. The table also stores the
 * job records. Both names are quoted, so they are case-sensitive.
 *
 * @param table the name of the lock table. Default: `nestjs_locked`
 * @throws LockOptionsError if a name is not a plain identifier
 */
export function lockTableCql(keyspace: string, table?: string): string {
  return buildCreate(quoteTable(keyspace, table));
}

/** @throws LockOptionsError if a name is not a plain identifier */
export function buildStatements(keyspace: unknown, tableName: unknown): Statements {
  const table = quoteTable(keyspace, tableName);
  return {
    table,
    // If two nodes create a table at the same time, each gives it a random ID, and they cannot replicate it until an
    // operator repairs the schema. With an explicit ID, both create the same table.
    create: `${buildCreate(table)} AND ID = '${deriveTableId(table)}'`,
    // Because of the aggregate, the result has a row with the server's time even if the record does not exist.
    read: `SELECT count(*), version, record, written_at, toTimestamp(now()) AS now FROM ${table} WHERE id = ?`,
    // New records also use UPDATE. An INSERT would add a row marker, which later writes cannot give a new TTL.
    // The last two conditions are always true. They make a rejected write return those columns, which saves a read.
    swap:
      `UPDATE ${table} USING TTL ? SET version = ?, record = ?, written_at = toTimestamp(now()) ` +
      `WHERE id = ? IF version = ? AND record != '' AND written_at != 0`,
  };
}

/**
 * Until the cluster notices that a node has crashed, a lightweight transaction may wait for that node's data. The
 * `speculative_retry` makes the coordinator ask another replica, which can take seconds with the default setting.
 */
function buildCreate(table: string): string {
  const columns = 'id text PRIMARY KEY, version uuid, record text, written_at timestamp';
  return `CREATE TABLE IF NOT EXISTS ${table} (${columns})\nWITH speculative_retry = '20ms'`;
}

function deriveTableId(table: string): string {
  const hex = createHash('sha256').update(`nestjs-locked ${table}`).digest('hex');
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
}

function quoteTable(keyspace: unknown, table: unknown = DEFAULT_TABLE): string {
  return `${quoteName('keyspace', keyspace)}.${quoteName('table', table)}`;
}

function quoteName(option: string, name: unknown): string {
  if (typeof name === 'string' && /^\w{1,48}$/.test(name)) return `"${name}"`;
  throw new LockOptionsError(option, 'must consist of 1 to 48 ASCII letters, digits or underscores.');
}
