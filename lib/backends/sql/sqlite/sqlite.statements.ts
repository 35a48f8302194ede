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

/** Milliseconds since the epoch by the database's clock; the same throughout one statement. */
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

/** The statements of the lock table for SQLite ≥ 3.42. `table` is a checked identifier. docs/storage-formats.md specifies the rows. */
export function sqliteStatements(table: string) {
  // The clock is taken from the proposed row, because reading it again would cost as much as writing the row.
  const now = 'excluded.first_token / 1000';
  const replayed = `l.owner = excluded.owner AND l.expires_at > ${now}`;
  const next = 'max(l.last_token + 1, excluded.first_token)';
  const echo = `min(l.wanted_until, ${now} + ${MARKER_GRACE_MS})`;
  const granted = { first: 'first_token', last: 'last_token', remainingMs: `expires_at - ${NOW}` };
  const grantParams = ['key', 'owner', 'turns', 'leaseMs'] as const;
  const grant = (isFree: string, wantedUntil: string): string =>
    `INSERT INTO "${table}" AS l (name, owner, first_token, last_token, expires_at, wanted_until)
VALUES (:key, :owner, ${NOW} * 1000, ${NOW} * 1000 + :turns - 1, ${NOW} + :leaseMs, 0)
ON CONFLICT (name) DO UPDATE SET
  owner = excluded.owner,
  first_token = CASE WHEN ${replayed} THEN l.first_token ELSE ${next} END,
  last_token = CASE WHEN ${replayed} THEN l.last_token ELSE ${next} + excluded.last_token - excluded.first_token END,
  expires_at = CASE WHEN ${replayed} THEN l.expires_at ELSE excluded.expires_at END,
  wanted_until = ${wantedUntil}
WHERE ${isFree} OR l.owner = excluded.owner`;
  const echoIfReleased = `CASE WHEN l.expires_at = 0 THEN ${echo} ELSE l.wanted_until END`;
  return {
    /** Returns no row if another owner holds the key. It cuts the wait marker short after a release, but not after an expired lease. */
    acquire: sql(...grantParams)`${grant(`l.expires_at <= ${now}`, echoIfReleased)}
RETURNING ${granted}`,

    /** `acquire` for the first shared holder. It cuts the wait marker short, and the remaining waiters write it again. */
    share: sql(...grantParams, 'givesWay')`
${grant(`l.expires_at <= ${now} AND NOT ${isReservedForWriterSql(now, 'l.', ':givesWay = 1')}`, echo)}
RETURNING ${granted}`,

    survey: sql('key')`SELECT ${snapshotColumns(NOW)} FROM "${table}" WHERE name = :key`,

    /** Compare-and-swap of the shared holders. */
    swap: sql('key', 'seenOwner', 'seenExpiresAt', 'owner', 'expiresAt', 'turns')`UPDATE "${table}" SET
  owner = ${ownerAfterSwapSql(':owner', NOW)},
  expires_at = :expiresAt,
  last_token = max(last_token + min(:turns, 1), first_token + :turns - 1)
WHERE name = :key AND owner = :seenOwner AND expires_at = :seenExpiresAt
RETURNING ${{ wanted: `wanted_until > ${NOW}` }}`,

    ask: sql(
      'key',
      'seenOwner',
      'ms',
    )`UPDATE "${table}" SET wanted_until = ${sharedMarkerSql(`${NOW} + :ms`, NOW, 'max')}
WHERE name = :key AND owner = :seenOwner AND expires_at > ${NOW}`,

    withdraw: sql('key', 'graceMs')`UPDATE "${table}" SET wanted_until = ${writerMarkerSql(`${NOW} + :graceMs`)}
WHERE name = :key AND ${isSharedSql('owner')} AND ${isWriterWaitingSql(NOW)} AND wanted_until > ${NOW} + :graceMs`,

    renew: sql('key', 'owner', 'leaseMs')`
UPDATE "${table}" SET expires_at = ${NOW} + :leaseMs WHERE name = :key AND owner = :owner AND expires_at > ${NOW}`,

    /** A free row expires at 0, not now, so a clock that steps back cannot revive the lease. */
    release: sql('key', 'owner', 'used', 'keepMs')`UPDATE "${table}" SET
  owner = NULL,
  last_token = min(last_token, first_token + :used - 1),
  expires_at = CASE WHEN :keepMs > 0 THEN ${NOW} + :keepMs ELSE 0 END,
  wanted_until = CASE WHEN wanted_until > ${NOW} THEN wanted_until ELSE 0 END
WHERE name = :key AND owner = :owner AND expires_at > ${NOW}
RETURNING ${{ wantedUntil: 'wanted_until' }}`,

    look: sql('key')`SELECT ${rowColumns(NOW)} FROM "${table}" WHERE name = :key`,

    want: sql('key', 'ms')`
UPDATE "${table}" SET wanted_until = ${writerMarkerSql(`${NOW} + :ms`)} WHERE name = :key AND expires_at > ${NOW}`,

    ...maintenanceStatements(sql, `"${table}"`, NOW),
  };
}
