import { IDLE_MS, isShared, isWantedAlone, SLICE } from './lock-row.js';
import type { Row, Sent, Standing } from './lock-table.js';
import type { Columns, SqlTag } from './statement.js';

/** Selects the last key of the slice that starts behind `after`. Returns no row for the final slice. */
export function sliceStatement(sql: SqlTag, table: string) {
  return sql('after')`
SELECT ${{ to: 'name' }} FROM ${table} WHERE name > :after ORDER BY name LIMIT 1 OFFSET ${SLICE - 1}`;
}

/** The statements that are the same on every engine. `asText` is the cast that a parameter without a type needs. */
export function maintenanceStatements(sql: SqlTag, table: string, now: string, asText = '') {
  return {
    slice: sliceStatement(sql, table),
    /** Deletes the idle rows of one slice. `to` is NULL for the final slice. */
    purge: sql('after', 'to')`DELETE FROM ${table} WHERE name > :after AND (:to${asText} IS NULL OR name <= :to)
AND expires_at <= ${now} AND last_token < (${now} - ${IDLE_MS}) * 1000`,
    ping: sql()`SELECT 1 FROM ${table} LIMIT 1`,
  };
}

/** The select list that {@link rowOf} reads. `now` is the engine's clock in ms. */
export function rowColumns(now: string) {
  return {
    remainingMs: `expires_at - ${now}`,
    wantedMs: `wanted_until - ${now}`,
    last: 'last_token',
    isShared: isShared('owner'),
    isWantedAlone: isWantedAlone(now),
  };
}

/** The select list that {@link standingOf} reads. */
export function standingColumns(now: string) {
  return { ...rowColumns(now), first: 'first_token', expiresAt: 'expires_at', owner: `coalesce(owner, '')` };
}

export type StandingColumn = keyof ReturnType<typeof standingColumns>;

export function rowOf(row: Columns<keyof ReturnType<typeof rowColumns>>): Row {
  return {
    remainingMs: Number(row.remainingMs),
    wantedMs: Number(row.wantedMs),
    last: tokenOf(row.last),
    isShared: Number(row.isShared) === 1,
    isWantedAlone: Number(row.isWantedAlone) === 1,
  };
}

export function standingOf(row: Columns<StandingColumn>, sent: Sent, owner = String(row.owner)): Standing {
  return { ...rowOf(row), sent, owner, firstToken: tokenOf(row.first), expiresAt: Number(row.expiresAt) };
}

/** Drivers return a `bigint` column as a string, a number or a bigint. */
export function tokenOf(value: unknown): bigint {
  return BigInt(value as string | number | bigint);
}
