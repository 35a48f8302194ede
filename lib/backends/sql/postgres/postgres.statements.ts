import type { MarkDialect } from '../marks/mark.statements.js';
import {
  writerMarkerSql,
  MARKER_GRACE_MS,
  PROVISIONAL_GRANT_MS,
  isSharedSql,
  isReservedForWriterSql,
  isWriterWaitingSql,
  MAX_TURNS,
  ENTRY_END,
  ownerAfterSwapSql,
  WRITER_MARKER,
  sharedMarkerSql,
} from '../table/lock-row.js';
import { maintenanceStatements, rowColumns, snapshotColumns } from '../table/common.statements.js';
import { sqlTag } from '../table/statement.js';

const sql = sqlTag('$');

/** Milliseconds and µs since the epoch as they are at this moment; `now()` would stand still in a transaction. */
const NOW_US = '(extract(epoch FROM clock_timestamp()) * 1000000)::bigint';
const NOW = '(extract(epoch FROM clock_timestamp()) * 1000)::bigint';
/** A release that is lost in a crash costs one lease and nothing else: it need not wait for the disk. */
const LAZY = `set_config('synchronous_commit', 'off', true)`;
const LAZILY = `(SELECT ${LAZY}) AS lazily`;
/** The key is free, and nobody waits for it. */
const IS_QUIET = 'l.owner IS NULL AND l.expires_at = 0 AND l.wanted_until = 0';

/** An owner joins the queue only while the `owner` column is shorter than this, which admits 54 waiters. A long row slows every release. */
const LONGEST_QUEUE = 2_000;

export const postgresMarkDialect: MarkDialect = {
  now: NOW,
  types: { name: 'text COLLATE "C"', text: 'text' },
  tableOptions: '',
  sql,
  asBigint: '::bigint',
  orReplaceExpired: (table) => `ON CONFLICT (name) DO UPDATE SET mark = excluded.mark, ends_at = excluded.ends_at
WHERE ${table}.ends_at <= ${NOW}`,
};

export function lockTableDdl(table: string): string {
  // Rows are rewritten all the time: room in the page lets PostgreSQL do it without touching the index.
  return `CREATE TABLE IF NOT EXISTS ${table} (
  "name" text COLLATE "C" NOT NULL PRIMARY KEY,
  "owner" text,
  "first_token" bigint NOT NULL,
  "last_token" bigint NOT NULL,
  "expires_at" bigint NOT NULL,
  "wanted_until" bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 50)`;
}

/**
 * The statements of the lock table for PostgreSQL ≥ 13. `table` is already quoted. docs/storage-formats.md specifies the rows.
 *
 * @param notifies whether this role can call pg_notify
 */
export function postgresStatements(table: string, notifies: boolean) {
  // The clock is taken from the proposed row, so the whole statement uses one reading.
  const now = 'excluded.first_token / 1000';
  const replayed = `${holder('l.owner')} = :owner AND l.expires_at > ${now}`;
  const next = 'greatest(l.last_token + 1, excluded.first_token)';
  // The fallback uses the same parameters, so callers bind the same values either way.
  const notify = (payload = ':hash'): string =>
    notifies ? `pg_notify(:channel, ${payload})` : `concat(:channel::text, ${payload}::text)`;
  const echo = `least(l.wanted_until, ${now} + ${MARKER_GRACE_MS})`;
  const standing = snapshotColumns(NOW);
  // The same columns for a row that the statement has written. `wantedMs` is NULL for a grant.
  const written = {
    ...standing,
    ...{ remainingMs: 'remaining', wantedMs: 'wanted', isShared: 'NULL::boolean', isWantedAlone: 'NULL::boolean' },
    ...{ expiresAt: 'NULL::bigint', owner: 'NULL::text' },
  };
  // `joins` tells whether a refused owner is appended to the queue, given the row's `owner` column.
  const grant = <P extends string>(
    params: readonly P[],
    owner: string,
    isFree: string,
    wantedUntil: string,
    joins: (column: string) => string,
  ) => {
    const ifGranted = (column: string, value: string): string =>
      `${column} = CASE WHEN l.expires_at <= ${now} OR ${holder('l.owner')} = :owner THEN ${value} ELSE l.${column} END`;
    const isRefused = `${holder('owner')} <> :owner`;
    // Only a statement that joins the queue may commit without waiting for the disk.
    return sql(...params)`WITH attempt AS (
  INSERT INTO ${table} AS l (name, owner, first_token, last_token, expires_at, wanted_until)
  SELECT :key, ${owner}, us, us + :turns::bigint - 1, us / 1000 + :leaseMs::bigint, 0 FROM (SELECT ${NOW_US} AS us) AS clock
  WHERE NOT EXISTS (
    SELECT 1 FROM ${table}
    WHERE name = :key AND expires_at > us / 1000 AND ${holder('owner')} IS DISTINCT FROM :owner AND ${joins('owner')} IS NOT TRUE
  )
  ON CONFLICT (name) DO UPDATE SET
    owner = CASE WHEN ${holder('l.owner')} = :owner THEN l.owner
      WHEN l.expires_at > ${now} THEN l.owner || excluded.owner
      WHEN right(excluded.owner, 1) = '${ENTRY_END}' THEN excluded.owner || ${after('excluded.owner', queue('l.owner'))}
      ELSE excluded.owner END,
    ${ifGranted('first_token', `CASE WHEN ${replayed} THEN l.first_token ELSE ${next} END`)},
    ${ifGranted('last_token', `CASE WHEN ${replayed} THEN l.last_token ELSE ${next} + excluded.last_token - excluded.first_token END`)},
    ${ifGranted('expires_at', 'greatest(l.expires_at, excluded.expires_at)')},
    wanted_until = ${wantedUntil}
  WHERE ${isFree} OR ${holder('l.owner')} = :owner OR ${joins('l.owner')}
  RETURNING expires_at - ${NOW} AS remaining, CASE WHEN ${isRefused} THEN wanted_until - ${NOW} END AS wanted,
    first_token, last_token, CASE WHEN ${isRefused} THEN ${LAZY} END
)
SELECT ${written} FROM attempt
UNION ALL
SELECT ${standing} FROM ${table} WHERE name = :key AND NOT EXISTS (SELECT 1 FROM attempt)`;
  };
  // A writer's wait marker blocks new readers, so it is short in a shared row. The waiting writers keep it fresh.
  const inShared = (value: string, most: number): string =>
    `CASE WHEN ${isSharedSql('owner')} THEN least(${value}::bigint, ${most}) ELSE ${value}::bigint END`;
  const [wordMs, enoughMs] = [
    inShared(':ms', WRITER_MARKER.ttlMs),
    inShared(':enoughMs', WRITER_MARKER.refreshBelowMs),
  ];
  const isFresh = `(wanted_until >= ${NOW} + ${enoughMs} AND wanted_until % 2 = 1)`;
  const isQueued = `(:owner::text <> '' AND strpos(coalesce(owner, ''), :owner || '${ENTRY_END}') > 0)`;
  const mustMark = `NOT ${isQueued} AND (:owner::text = '' OR ${hasRoom('owner')} IS NOT TRUE)`;
  const isRegistered = `${isQueued} OR (${mustMark} AND ${isFresh}) OR EXISTS (SELECT 1 FROM word)`;
  // A wait marker prevents the handoff, so that waiters outside the queue are not starved.
  const isPassedOn = `(${queue('owner')} <> '' AND :keepMs::bigint <= 0 AND wanted_until <= us / 1000 + ${MARKER_GRACE_MS})`;
  const following = 'greatest(first_token + :used::bigint, us)';
  const swapParams = ['key', 'seenOwner', 'seenExpiresAt', 'owner', 'expiresAt', 'turns'] as const;
  const orTakeQuiet = `ON CONFLICT (name) DO UPDATE SET
  owner = excluded.owner,
  first_token = ${next},
  last_token = ${next} + excluded.last_token - excluded.first_token,
  expires_at = excluded.expires_at
WHERE ${IS_QUIET}`;
  return {
    /** Returns the grant, or the blocking row. It locks a held row only to join the queue, because a row lock has to wait for the disk. */
    acquire: grant(
      ['key', 'owner', 'turns', 'leaseMs', 'joinsQueue'],
      `:owner::text || '${ENTRY_END}'`,
      `l.expires_at <= ${now}`,
      `CASE WHEN l.expires_at = 0 THEN ${echo} ELSE l.wanted_until END`,
      (column) => `(:joinsQueue::boolean AND ${hasRoom(column)} AND strpos(${column}, :owner || '${ENTRY_END}') = 0)`,
    ),

    /**
     * Takes a key that is new, or was released while nobody waited. It does not lock the row of a held key. It is faster than
     * `acquire`, because PostgreSQL has fewer expressions to set up for each run.
     */
    take: sql('key', 'owner', 'turns', 'leaseMs')`
INSERT INTO ${table} AS l (name, owner, first_token, last_token, expires_at, wanted_until)
SELECT :key, :owner::text || '${ENTRY_END}', us, us + :turns::bigint - 1, us / 1000 + :leaseMs::bigint, 0 FROM (SELECT ${NOW_US} AS us) AS clock
WHERE NOT EXISTS (SELECT 1 FROM ${table} WHERE name = :key AND (expires_at <> 0 OR wanted_until <> 0))
${orTakeQuiet}
RETURNING ${{ first: 'first_token' }}`,

    /** Releases a key that nobody waits for. */
    free: sql('key', 'owner', 'used')`
UPDATE ${table} SET owner = NULL, last_token = least(last_token, first_token + :used::bigint - 1), expires_at = 0
FROM ${LAZILY}
WHERE name = :key AND owner = :owner::text || '${ENTRY_END}' AND wanted_until = 0 AND expires_at > ${NOW}`,

    /** `take` for arrays of values. It skips a locked row, so that one key cannot delay the others. */
    takeMany: sql('keys', 'owners', 'turns', 'leasesMs')`
INSERT INTO ${table} AS l (name, owner, first_token, last_token, expires_at, wanted_until)
SELECT asked.name, asked.owner || '${ENTRY_END}', us, us + turns - 1, us / 1000 + lease, 0
FROM unnest(:keys::text[], :owners::text[], :turns::bigint[], :leasesMs::bigint[]) AS asked (name, owner, turns, lease), (SELECT ${NOW_US} AS us) AS clock
WHERE coalesce(
  (SELECT true FROM ${table} AS l WHERE l.name = asked.name AND ${IS_QUIET} FOR NO KEY UPDATE SKIP LOCKED),
  (SELECT false FROM ${table} AS l WHERE l.name = asked.name),
  true
)
${orTakeQuiet}
RETURNING ${{ position: 'array_position(:keys, name)', first: 'first_token' }}`,

    /** `free` for arrays of values. It skips locked rows. */
    freeMany: sql('keys', 'owners', 'used')`UPDATE ${table} SET
  owner = NULL,
  last_token = least(last_token, first_token + (:used::bigint[])[array_position(:keys::text[], name)] - 1),
  expires_at = 0
FROM ${LAZILY}
WHERE name = ANY (ARRAY(
  SELECT (
    SELECT l.name FROM ${table} AS l
    WHERE l.name = held.name AND l.owner = held.owner || '${ENTRY_END}' AND l.wanted_until = 0 AND l.expires_at > ${NOW}
    FOR NO KEY UPDATE SKIP LOCKED
  ) FROM unnest(:keys::text[], :owners::text[]) AS held (name, owner)
))
RETURNING ${{ position: 'array_position(:keys::text[], name)' }}`,

    /** `acquire` for the first shared holder. It cuts the wait marker short, and the remaining waiters write it again. */
    share: grant(
      ['key', 'owner', 'turns', 'leaseMs', 'givesWay'],
      ':owner::text',
      `l.expires_at <= ${now} AND NOT ${isReservedForWriterSql(now, 'l.', ':givesWay::boolean')}`,
      // The queue is overwritten, so the writers in it get a wait marker.
      `CASE WHEN ${queue('l.owner')} <> '' THEN ${writerMarkerSql(`${now} + ${WRITER_MARKER.ttlMs}`)} ELSE ${echo} END`,
      () => 'false',
    ),

    survey: sql('key')`SELECT ${standing} FROM ${table} WHERE name = :key`,

    /** Compare-and-swap of the shared holders. With `isLazy`, the commit does not wait for the disk. */
    swap: sql(...swapParams, 'isLazy', 'isTold', 'channel', 'hash')`UPDATE ${table} SET
  owner = ${ownerAfterSwapSql(':owner::text', NOW)},
  expires_at = :expiresAt::bigint,
  last_token = greatest(last_token + least(:turns::bigint, 1), first_token + :turns::bigint - 1)
FROM (SELECT CASE WHEN :isLazy::boolean THEN set_config('synchronous_commit', 'off', true) END) AS lazily
WHERE name = :key AND owner = :seenOwner AND expires_at = :seenExpiresAt::bigint
RETURNING CASE WHEN :isTold::boolean AND wanted_until > ${NOW} THEN ${notify()} END`,

    ask: sql('key', 'seenOwner', 'ms')`
UPDATE ${table} SET wanted_until = ${sharedMarkerSql(`${NOW} + :ms::bigint`, NOW)} FROM ${LAZILY}
WHERE name = :key AND (owner = :seenOwner OR NOT ${isSharedSql('owner')}) AND expires_at > ${NOW}`,

    withdraw: sql('key', 'graceMs', 'channel', 'hash')`
UPDATE ${table} SET wanted_until = ${writerMarkerSql(`${NOW} + :graceMs::bigint`)} FROM ${LAZILY}
WHERE name = :key AND ${isSharedSql('owner')} AND ${isWriterWaitingSql(NOW)} AND wanted_until > ${NOW} + :graceMs::bigint
RETURNING ${notify()}`,

    renew: sql('key', 'owner', 'leaseMs')`UPDATE ${table} SET expires_at = ${NOW} + :leaseMs::bigint
WHERE name = :key AND ${holder('owner')} = :owner AND expires_at > ${NOW}`,

    /**
     * Hands the key to the first waiter in the queue, or frees it, and notifies the waiters. `again` is a queue entry to append, or ''.
     * A free row expires at 0, not now, so a clock that steps back cannot revive the lease.
     */
    release: sql('key', 'owner', 'used', 'keepMs', 'channel', 'hash', 'again')`UPDATE ${table} SET
  owner = CASE WHEN ${isPassedOn} THEN concat(replace(${queue('owner')}, :again::text, ''), :again::text) END,
  first_token = CASE WHEN ${isPassedOn} THEN ${following} ELSE first_token END,
  last_token = CASE WHEN ${isPassedOn} THEN ${following} + ${MAX_TURNS - 1}
    ELSE least(last_token, first_token + :used::bigint - 1) END,
  expires_at = CASE WHEN ${isPassedOn} THEN us / 1000 + ${PROVISIONAL_GRANT_MS}
    WHEN :keepMs::bigint > 0 THEN us / 1000 + :keepMs::bigint ELSE 0 END,
  wanted_until = CASE WHEN ${isPassedOn} THEN 0
    WHEN ${queue('owner')} <> '' THEN ${writerMarkerSql(`greatest(wanted_until, us / 1000 + ${3 * MARKER_GRACE_MS})`)}
    WHEN wanted_until > us / 1000 THEN wanted_until ELSE 0 END
FROM (SELECT ${NOW_US} AS us, ${LAZY}) AS clock
WHERE name = :key AND ${holder('owner')} = :owner AND expires_at > us / 1000
RETURNING ${{ wanted: 'wanted_until > 0', isPassedOn: 'owner IS NOT NULL' }},
  CASE WHEN owner IS NOT NULL THEN ${notify(`concat_ws(' ', :hash::text, ${holder('owner')}, first_token, expires_at)`)}
    WHEN wanted_until > 0 THEN ${notify()} END`,

    leave: sql('key', 'owner')`
UPDATE ${table} SET owner = replace(owner, concat('${ENTRY_END}', :owner::text, '${ENTRY_END}'), '${ENTRY_END}') FROM ${LAZILY}
WHERE name = :key AND strpos(owner, concat('${ENTRY_END}', :owner::text, '${ENTRY_END}')) > 0`,

    look: sql('key')`SELECT ${rowColumns(NOW)} FROM ${table} WHERE name = :key`,

    /**
     * `isRegistered` tells whether the waiter has a queue entry or a wait marker. It is false if the queue has room for the owner, if
     * the key was released meanwhile, or if two waiters write concurrently.
     */
    want: sql('key', 'ms', 'enoughMs', 'owner')`WITH word AS (
  UPDATE ${table} SET wanted_until = ${writerMarkerSql(`${NOW} + ${wordMs}`)} FROM ${LAZILY}
  WHERE name = :key AND expires_at > ${NOW} AND ${mustMark} AND NOT ${isFresh} RETURNING 1
)
SELECT ${{ ...rowColumns(NOW), owner: standing.owner, isRegistered }} FROM ${table} WHERE name = :key`,

    ...maintenanceStatements(sql, table, NOW, '::text'),

    notify: sql('channel', 'payload')`SELECT pg_notify(:channel, :payload)`,
  };
}

/** SQL: whether the row has a queue with room for another waiter. */
function hasRoom(owner: string): string {
  return `(right(${owner}, 1) = '${ENTRY_END}' AND length(${owner}) < ${LONGEST_QUEUE})`;
}

/** SQL: the name of the holder. */
function holder(owner: string): string {
  return `split_part(${owner}, '${ENTRY_END}', 1)`;
}

/** SQL: the entries behind `name`, or all if it is not queued. The waiters ahead of it have not taken a free key, so they may be dead. */
function after(name: string, names: string): string {
  const place = `strpos(${names}, ${name})`;
  return `substr(${names}, ${place} + CASE WHEN ${place} > 0 THEN length(${name}) ELSE 1 END)`;
}

/** SQL: the queue entries behind the holder. */
function queue(owner: string): string {
  return `CASE WHEN strpos(${owner}, '${ENTRY_END}') > 0 THEN substr(${owner}, strpos(${owner}, '${ENTRY_END}') + 1) ELSE '' END`;
}
