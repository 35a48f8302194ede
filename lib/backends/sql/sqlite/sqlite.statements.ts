import type { MarkDialect } from '../marks/mark.statements.js';
import {
  writerMarkerSql,
  MARKER_GRACE_MS,
  isSharedSql,
  isReservedForWriterSql,
  isWriterWaitingSql,
  ownerAfterSwapSql,
  sharedMarkerSql,
} from '../table/lock-row.js';
import { maintenanceStatements, rowColumns, snapshotColumns } from '../table/common.statements.js';
import { sqlTag } from '../table/statement.js';

const sql = sqlTag('?');

/** The database's clock in ms since the epoch. The value is constant during one statement. */
const NOW = `CAST(unixepoch('subsec') * 1000 + 0.5 AS INTEGER)`;

export const sqliteMarkDialect: MarkDialect = {
  now: NOW,
  types: { name: 'text', text: 'text' },
  tableOptions: ' WITHOUT ROWID',
  sql,
  asBigint: '',
  orReplaceExpired: (table) => `ON CONFLICT (name) DO UPDATE SET mark = excluded.mark, ends_at = excluded.ends_at
WHERE ${table}.ends_at <= ${NOW}`,
};

export function lockTableDdl(table: string): string {
  return `CREATE TABLE IF NOT EXISTS "${table}" (
  "name" text PRIMARY KEY NOT NULL,
  "owner" text,
  "first_token" bigint NOT NULL,
  "last_token" bigint NOT NULL,
  "expires_at" bigint NOT NULL,
  "wanted_until" bigint NOT NULL DEFAULT (0)
) WITHOUT ROWID`;
}

/**
 * Builds the lock table's statements for SQLite ≥ 3.42. docs/internals/storage-formats.md specifies the rows. SQLite
 * rows have no queue, so every waiter uses the wait marker, which `table/lock-row.ts` explains.
 *
 * Each statement is its own transaction, and SQLite allows only one writer per file at a time. No other process can
 * therefore change a row between a statement's condition and its write.
 *
 * @param table the validated, unquoted name of the lock table
 */
export function sqliteStatements(table: string) {
  // In an upsert, the time is derived from the proposed row, because reading the clock again costs as much as writing
  // the row.
  const now = 'excluded.first_token / 1000';
  const isRetry = `l.owner = excluded.owner AND l.expires_at > ${now}`;
  const nextToken = 'max(l.last_token + 1, excluded.first_token)';
  const graceMarker = `min(l.wanted_until, ${now} + ${MARKER_GRACE_MS})`;
  const grantColumns = { first: 'first_token', last: 'last_token', remainingMs: `expires_at - ${NOW}` };
  const grantParams = ['key', 'owner', 'turns', 'leaseMs'] as const;
  const buildAcquire = (isFree: string, wantedUntil: string): string =>
    `INSERT INTO "${table}" AS l (name, owner, first_token, last_token, expires_at, wanted_until)
VALUES (:key, :owner, ${NOW} * 1000, ${NOW} * 1000 + :turns - 1, ${NOW} + :leaseMs, 0)
ON CONFLICT (name) DO UPDATE SET
  owner = excluded.owner,
  first_token = CASE WHEN ${isRetry} THEN l.first_token ELSE ${nextToken} END,
  last_token = CASE WHEN ${isRetry} THEN l.last_token ELSE ${nextToken} + excluded.last_token - excluded.first_token END,
  expires_at = CASE WHEN ${isRetry} THEN l.expires_at ELSE excluded.expires_at END,
  wanted_until = ${wantedUntil}
WHERE ${isFree} OR l.owner = excluded.owner`;
  const graceMarkerIfReleased = `CASE WHEN l.expires_at = 0 THEN ${graceMarker} ELSE l.wanted_until END`;
  return {
    /**
     * Acquires a free key with one upsert, so only one concurrent caller succeeds. Returns no row if another owner
     * holds the key. A retry by the current holder gets the same tokens and expiry again.
     *
     * After a release, it shortens the wait marker to the grace period. After an expired lease, it keeps the marker.
     */
    acquire: sql(...grantParams)`${buildAcquire(`l.expires_at <= ${now}`, graceMarkerIfReleased)}
RETURNING ${grantColumns}`,

    /**
     * Acquires a free key for the first shared holder, unless a waiting writer has priority. Only one concurrent caller
     * succeeds, and the others join with `swapHolders`. It shortens the wait marker to the grace period, in which the
     * remaining waiters write the marker again.
     */
    acquireShared: sql(...grantParams, 'yieldsToWriters')`
${buildAcquire(`l.expires_at <= ${now} AND NOT ${isReservedForWriterSql(now, 'l.', ':yieldsToWriters = 1')}`, graceMarker)}
RETURNING ${grantColumns}`,

    readSnapshot: sql('key')`SELECT ${snapshotColumns(NOW)} FROM "${table}" WHERE name = :key`,

    /**
     * Replaces the shared holders by compare-and-swap. It matches no row if `owner` or `expires_at` changed since they
     * were read.
     */
    swapHolders: sql('key', 'expectedOwner', 'expectedExpiresAt', 'owner', 'expiresAt', 'turns')`UPDATE "${table}" SET
  owner = ${ownerAfterSwapSql(':owner', NOW)},
  expires_at = :expiresAt,
  last_token = max(last_token + min(:turns, 1), first_token + :turns - 1)
WHERE name = :key AND owner = :expectedOwner AND expires_at = :expectedExpiresAt
RETURNING ${{ hasWaiters: `wanted_until > ${NOW}` }}`,

    /**
     * Writes the wait marker of a reader or permit waiter, but keeps the marker of a live writer. It matches no row if
     * the key is free or its holders changed since they were read, so the caller checks again and does not miss a
     * release.
     */
    waitShared: sql('key', 'expectedOwner', 'ttlMs')`
UPDATE "${table}" SET wanted_until = ${sharedMarkerSql(`${NOW} + :ttlMs`, NOW, 'max')}
WHERE name = :key AND owner = :expectedOwner AND expires_at > ${NOW}`,

    /**
     * Shortens a writer's marker on a shared row to `graceMs`, when a writer stops waiting. Other waiting writers write
     * the marker again within that time. It never extends a marker.
     */
    expireWriterMarker: sql(
      'key',
      'graceMs',
    )`UPDATE "${table}" SET wanted_until = ${writerMarkerSql(`${NOW} + :graceMs`)}
WHERE name = :key AND ${isSharedSql('owner')} AND ${isWriterWaitingSql(NOW)} AND wanted_until > ${NOW} + :graceMs`,

    /**
     * Extends the lease. It matches only the current holder's unexpired row, so a late renewal cannot revive a lost
     * lease.
     */
    renew: sql('key', 'owner', 'leaseMs')`
UPDATE "${table}" SET expires_at = ${NOW} + :leaseMs WHERE name = :key AND owner = :owner AND expires_at > ${NOW}`,

    /**
     * Releases the key, keeps it blocked for `keepMs`, and returns the wait marker if that is still live. It matches
     * only the holder's unexpired row, so a late release cannot free another owner's lock. If `keepMs` is 0,
     * `expires_at` becomes 0 and not the current time, so a clock that steps back cannot revive the lease.
     */
    release: sql('key', 'owner', 'used', 'keepMs')`UPDATE "${table}" SET
  owner = NULL,
  last_token = min(last_token, first_token + :used - 1),
  expires_at = CASE WHEN :keepMs > 0 THEN ${NOW} + :keepMs ELSE 0 END,
  wanted_until = CASE WHEN wanted_until > ${NOW} THEN wanted_until ELSE 0 END
WHERE name = :key AND owner = :owner AND expires_at > ${NOW}
RETURNING ${{ wantedUntil: 'wanted_until' }}`,

    readStatus: sql('key')`SELECT ${rowColumns(NOW)} FROM "${table}" WHERE name = :key`,

    /**
     * Writes a writer's wait marker. It matches only a held key, so a concurrent release either sees the marker or
     * prevents the write.
     */
    waitExclusive: sql('key', 'ttlMs')`
UPDATE "${table}" SET wanted_until = ${writerMarkerSql(`${NOW} + :ttlMs`)} WHERE name = :key AND expires_at > ${NOW}`,

    ...maintenanceStatements(sql, `"${table}"`, NOW),
  };
}
