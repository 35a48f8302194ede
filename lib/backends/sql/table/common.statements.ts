/*
 * The SQL and the row parsers that all engines share: the purge of idle rows, the health checks, and the select lists
 * with which a lock row is read. `lock-row.ts` explains the columns.
 */

import { PURGE_IDLE_MS, isSharedSql, isWriterWaitingSql, PURGE_SLICE_ROWS } from './lock-row.js';
import type { RowStatus, SentAt, RowSnapshot } from './lock-table.js';
import { asVital, type Columns, type SqlTag } from './statement.js';

/**
 * A purge scans the table in slices of `PURGE_SLICE_ROWS` rows. This statement selects the last key of the slice that
 * follows the key `after`. It returns no row if fewer rows remain.
 */
export function sliceStatement(sql: SqlTag, table: string) {
  return sql('after')`
SELECT ${{ to: 'name' }} FROM ${table} WHERE name > :after ORDER BY name LIMIT 1 OFFSET ${PURGE_SLICE_ROWS - 1}`;
}

/** Needs a server that accepts writes, but neither changes nor locks a row. */
export function writeProbeStatement(sql: SqlTag, table: string) {
  return asVital(sql()`SELECT 1 FROM ${table} WHERE 1 = 0 FOR UPDATE`);
}

/** Builds the DELETE of a purge from two conditions: that a row is in the slice, and that it is obsolete. */
export type PurgeSql = (table: string, isInSlice: string, isObsolete: string) => string;

export const plainPurgeSql: PurgeSql = (table, isInSlice, isObsolete) =>
  `DELETE FROM ${table} WHERE ${isInSlice} AND ${isObsolete}`;

interface MaintenanceDialect {
  /** The cast that a parameter without a type needs. */
  readonly asText?: string;
  readonly purgeSql?: PurgeSql;
}

/** The statements that every engine has. */
export function maintenanceStatements(
  sql: SqlTag,
  table: string,
  now: string,
  { asText = '', purgeSql = plainPurgeSql }: MaintenanceDialect = {},
) {
  const isInSlice = `name > :after AND (:to${asText} IS NULL OR name <= :to)`;
  const isIdle = `expires_at <= ${now} AND last_token < (${now} - ${PURGE_IDLE_MS}) * 1000`;
  return {
    slice: sliceStatement(sql, table),
    /** Deletes the idle rows of one slice. `to` is NULL for the final slice. */
    purge: sql('after', 'to')`${purgeSql(table, isInSlice, isIdle)}`,
    ping: asVital(sql()`SELECT 1 FROM ${table} LIMIT 1`),
  };
}

/** The select list that {@link parseRow} reads. `now` is the engine's clock in ms. */
export function rowColumns(now: string) {
  return {
    remainingMs: `expires_at - ${now}`,
    wantedMs: `wanted_until - ${now}`,
    last: 'last_token',
    isShared: isSharedSql('owner'),
    isWriterWaiting: isWriterWaitingSql(now),
  };
}

/** The select list that {@link parseSnapshot} reads. */
export function snapshotColumns(now: string) {
  return { ...rowColumns(now), first: 'first_token', expiresAt: 'expires_at', owner: `coalesce(owner, '')` };
}

export type SnapshotColumn = keyof ReturnType<typeof snapshotColumns>;

export function parseRow(row: Columns<keyof ReturnType<typeof rowColumns>>): RowStatus {
  return {
    remainingMs: Number(row.remainingMs),
    wantedMs: Number(row.wantedMs),
    last: parseToken(row.last),
    isShared: Number(row.isShared) === 1,
    isWriterWaiting: Number(row.isWriterWaiting) === 1,
  };
}

export function parseSnapshot(row: Columns<SnapshotColumn>, sent: SentAt, owner = String(row.owner)): RowSnapshot {
  return { ...parseRow(row), sent, owner, firstToken: parseToken(row.first), expiresAt: Number(row.expiresAt) };
}

/** Drivers return a `bigint` column as a string, a number or a bigint. */
export function parseToken(value: unknown): bigint {
  return BigInt(value as string | number | bigint);
}
