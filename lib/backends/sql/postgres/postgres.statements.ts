import type { MarkDialect } from '../marks/mark.statements.js';
import {
  aloneUntil,
  ECHO_MS,
  GRANT_MS,
  IDLE_MS,
  isShared,
  isSpokenFor,
  isWantedAlone,
  MAX_TURNS,
  NEXT,
  ownerLeft,
  SHARED_WORD,
  SLICE,
  togetherUntil,
} from '../table/lock-row.js';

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

export const postgresMarks: MarkDialect = {
  now: NOW,
  types: { name: 'text COLLATE "C"', text: 'text' },
  storage: '',
  value: (place) => `$${String(place)}`,
  whole: (place) => `$${String(place)}::bigint`,
  orReplaceEnded: (table) => `ON CONFLICT (name) DO UPDATE SET mark = excluded.mark, ends_at = excluded.ends_at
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
 * SQL of the lock table for PostgreSQL ≥ 13. `table` is quoted already; rows come back as arrays.
 *
 * @param notifies whether there is a pg_notify that this role may call
 */
export function postgresStatements(table: string, notifies: boolean) {
  // The clock as it stands in the row that was not inserted: one reading for the whole statement.
  const now = 'excluded.first_token / 1000';
  const replayed = `${holder('l.owner')} = $2 AND l.expires_at > ${now}`;
  const next = 'greatest(l.last_token + 1, excluded.first_token)';
  // The same values, so that whoever runs the statement need not know.
  const telling = (channel: string, payload: string): string =>
    notifies ? `pg_notify(${channel}, ${payload})` : `concat(${channel}::text, ${payload}::text)`;
  const echo = `least(l.wanted_until, ${now} + ${ECHO_MS})`;
  const row = `expires_at - ${NOW}, wanted_until - ${NOW}, last_token, ${isShared('owner')}, ${isWantedAlone(NOW)}`;
  const standing = `${row}, first_token, expires_at, coalesce(owner, '')`;
  // `joins` tells whether a refused owner is appended to the queue, given the row's `owner` column.
  const grant = (owner: string, isFree: string, wantedUntil: string, joins: (column: string) => string): string => {
    const ifGranted = (column: string, value: string): string =>
      `${column} = CASE WHEN l.expires_at <= ${now} OR ${holder('l.owner')} = $2 THEN ${value} ELSE l.${column} END`;
    const isRefused = `${holder('owner')} <> $2`;
    // Only a statement that joins the queue may commit without waiting for the disk.
    return `WITH attempt AS (
  INSERT INTO ${table} AS l (name, owner, first_token, last_token, expires_at, wanted_until)
  SELECT $1, ${owner}, us, us + $3::bigint - 1, us / 1000 + $4::bigint, 0 FROM (SELECT ${NOW_US} AS us) AS clock
  WHERE NOT EXISTS (
    SELECT 1 FROM ${table}
    WHERE name = $1 AND expires_at > us / 1000 AND ${holder('owner')} IS DISTINCT FROM $2 AND ${joins('owner')} IS NOT TRUE
  )
  ON CONFLICT (name) DO UPDATE SET
    owner = CASE WHEN ${holder('l.owner')} = $2 THEN l.owner
      WHEN l.expires_at > ${now} THEN l.owner || excluded.owner
      WHEN right(excluded.owner, 1) = '${NEXT}' THEN excluded.owner || ${after('excluded.owner', queue('l.owner'))}
      ELSE excluded.owner END,
    ${ifGranted('first_token', `CASE WHEN ${replayed} THEN l.first_token ELSE ${next} END`)},
    ${ifGranted('last_token', `CASE WHEN ${replayed} THEN l.last_token ELSE ${next} + excluded.last_token - excluded.first_token END`)},
    ${ifGranted('expires_at', 'greatest(l.expires_at, excluded.expires_at)')},
    wanted_until = ${wantedUntil}
  WHERE ${isFree} OR ${holder('l.owner')} = $2 OR ${joins('l.owner')}
  RETURNING expires_at - ${NOW} AS remaining, CASE WHEN ${isRefused} THEN wanted_until - ${NOW} END AS wanted,
    first_token, last_token, CASE WHEN ${isRefused} THEN ${LAZY} END
)
SELECT remaining, wanted, last_token, NULL::boolean, NULL::boolean, first_token, NULL::bigint, NULL::text FROM attempt
UNION ALL
SELECT ${standing} FROM ${table} WHERE name = $1 AND NOT EXISTS (SELECT 1 FROM attempt)`;
  };
  // Once for all who want a shared key alone, as long as one of them lives.
  const inShared = (value: string, most: number): string =>
    `CASE WHEN ${isShared('owner')} THEN least(${value}::bigint, ${String(most)}) ELSE ${value}::bigint END`;
  const [wordMs, enoughMs] = [inShared('$2', SHARED_WORD.ms), inShared('$3', SHARED_WORD.enoughMs)];
  const isSaid = `(wanted_until >= ${NOW} + ${enoughMs} AND wanted_until % 2 = 1)`;
  const isIn = `($4::text <> '' AND strpos(coalesce(owner, ''), $4 || '${NEXT}') > 0)`;
  const mustMark = `NOT ${isIn} AND ($4::text = '' OR ${hasRoom('owner')} IS NOT TRUE)`;
  // Who is not in the queue gets a chance, too: then the key is free for everybody.
  const isPassedOn = `(${queue('owner')} <> '' AND $4::bigint <= 0 AND wanted_until <= us / 1000 + ${String(ECHO_MS)})`;
  const following = 'greatest(first_token + $3::bigint, us)';
  const orTakeQuiet = `ON CONFLICT (name) DO UPDATE SET
  owner = excluded.owner,
  first_token = ${next},
  last_token = ${next} + excluded.last_token - excluded.first_token,
  expires_at = excluded.expires_at
WHERE ${IS_QUIET}`;
  return {
    /**
     * (name, owner, turns, leaseMs, whether to join the queue): the columns of `survey`. The wanted ms are NULL for a grant. Unless the
     * owner joins the queue, a held key is only read, because a statement that locks the row has to wait for the disk.
     */
    acquire: grant(
      `$2::text || '${NEXT}'`,
      `l.expires_at <= ${now}`,
      `CASE WHEN l.expires_at = 0 THEN ${echo} ELSE l.wanted_until END`,
      (column) => `($5::boolean AND ${hasRoom(column)} AND strpos(${column}, $2 || '${NEXT}') = 0)`,
    ),

    /**
     * (name, owner, turns, leaseMs): the first token. It takes a key that is new, or was released while nobody waited. It does not lock the
     * row of a held key. It is faster than `acquire`, because PostgreSQL has fewer expressions to set up for each run.
     */
    take: `INSERT INTO ${table} AS l (name, owner, first_token, last_token, expires_at, wanted_until)
SELECT $1, $2::text || '${NEXT}', us, us + $3::bigint - 1, us / 1000 + $4::bigint, 0 FROM (SELECT ${NOW_US} AS us) AS clock
WHERE NOT EXISTS (SELECT 1 FROM ${table} WHERE name = $1 AND (expires_at <> 0 OR wanted_until <> 0))
${orTakeQuiet}
RETURNING first_token`,

    /** (name, owner, used): releases a key that nobody waits for. */
    free: `UPDATE ${table} SET owner = NULL, last_token = least(last_token, first_token + $3::bigint - 1), expires_at = 0
FROM ${LAZILY}
WHERE name = $1 AND owner = $2::text || '${NEXT}' AND wanted_until = 0 AND expires_at > ${NOW}`,

    /**
     * (names, owners, turns, leaseMs), all arrays: position and first token of each key that was taken. It does what `take` does, for
     * each key. It skips a locked row, so that one key cannot hold up the others.
     */
    takeMany: `INSERT INTO ${table} AS l (name, owner, first_token, last_token, expires_at, wanted_until)
SELECT asked.name, asked.owner || '${NEXT}', us, us + turns - 1, us / 1000 + lease, 0
FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[]) AS asked (name, owner, turns, lease), (SELECT ${NOW_US} AS us) AS clock
WHERE coalesce(
  (SELECT true FROM ${table} AS l WHERE l.name = asked.name AND ${IS_QUIET} FOR NO KEY UPDATE SKIP LOCKED),
  (SELECT false FROM ${table} AS l WHERE l.name = asked.name),
  true
)
${orTakeQuiet}
RETURNING array_position($1, name), first_token`,

    /** (names, owners, used), all arrays: the position of each key that was released. It skips keys that others wait for, and locked rows. */
    freeMany: `UPDATE ${table} SET
  owner = NULL,
  last_token = least(last_token, first_token + ($3::bigint[])[array_position($1::text[], name)] - 1),
  expires_at = 0
FROM ${LAZILY}
WHERE name = ANY (ARRAY(
  SELECT (
    SELECT l.name FROM ${table} AS l
    WHERE l.name = held.name AND l.owner = held.owner || '${NEXT}' AND l.wanted_until = 0 AND l.expires_at > ${NOW}
    FOR NO KEY UPDATE SKIP LOCKED
  ) FROM unnest($1::text[], $2::text[]) AS held (name, owner)
))
RETURNING array_position($1::text[], name)`,

    /** (name, owner, turns, leaseMs, whether it gives way): `acquire` for readers and permits. Old words end soon: who still waits leaves a new one. */
    share: grant(
      '$2::text',
      `l.expires_at <= ${now} AND NOT ${isSpokenFor(now, 'l.', '$5::boolean')}`,
      // Those who waited in a queue for the key alone.
      `CASE WHEN ${queue('l.owner')} <> '' THEN ${aloneUntil(`${now} + ${String(SHARED_WORD.ms)}`)} ELSE ${echo} END`,
      () => 'false',
    ),

    /** (name): what `look` tells; first token, end, owner */
    survey: `SELECT ${standing} FROM ${table} WHERE name = $1`,

    /**
     * (name, owner and end as they were seen, owner, end, turns, whether it may be lost in a crash, whether to tell who waits, channel,
     * payload)
     */
    swap: `UPDATE ${table} SET
  owner = ${ownerLeft('$4::text', NOW)},
  expires_at = $5::bigint,
  last_token = greatest(last_token + least($6::bigint, 1), first_token + $6::bigint - 1)
FROM (SELECT CASE WHEN $7::boolean THEN set_config('synchronous_commit', 'off', true) END) AS lazily
WHERE name = $1 AND owner = $2 AND expires_at = $3::bigint
RETURNING CASE WHEN $8::boolean AND wanted_until > ${NOW} THEN ${telling('$9', '$10')} END`,

    /** (name, owner as it was seen, ms) */
    ask: `UPDATE ${table} SET wanted_until = ${togetherUntil(`${NOW} + $3::bigint`, NOW)} FROM ${LAZILY}
WHERE name = $1 AND (owner = $2 OR NOT ${isShared('owner')}) AND expires_at > ${NOW}`,

    /** (name, graceMs, channel, payload) */
    withdraw: `UPDATE ${table} SET wanted_until = ${aloneUntil(`${NOW} + $2::bigint`)} FROM ${LAZILY}
WHERE name = $1 AND ${isShared('owner')} AND ${isWantedAlone(NOW)} AND wanted_until > ${NOW} + $2::bigint
RETURNING ${telling('$3', '$4')}`,

    /** (name, owner, leaseMs) */
    renew: `UPDATE ${table} SET expires_at = ${NOW} + $3::bigint
WHERE name = $1 AND ${holder('owner')} = $2 AND expires_at > ${NOW}`,

    /**
     * (name, owner, used, keepMs, channel, payload, last in the queue): whether it is free, and somebody waits; whether the next one in
     * the queue was granted the key. All who wait are told. Free is 0, not now: a clock that steps back must not revive the lease.
     */
    release: `UPDATE ${table} SET
  owner = CASE WHEN ${isPassedOn} THEN concat(replace(${queue('owner')}, $7::text, ''), $7::text) END,
  first_token = CASE WHEN ${isPassedOn} THEN ${following} ELSE first_token END,
  last_token = CASE WHEN ${isPassedOn} THEN ${following} + ${String(MAX_TURNS - 1)}
    ELSE least(last_token, first_token + $3::bigint - 1) END,
  expires_at = CASE WHEN ${isPassedOn} THEN us / 1000 + ${String(GRANT_MS)}
    WHEN $4::bigint > 0 THEN us / 1000 + $4::bigint ELSE 0 END,
  wanted_until = CASE WHEN ${isPassedOn} THEN 0
    WHEN ${queue('owner')} <> '' THEN ${aloneUntil(`greatest(wanted_until, us / 1000 + ${String(3 * ECHO_MS)})`)}
    WHEN wanted_until > us / 1000 THEN wanted_until ELSE 0 END
FROM (SELECT ${NOW_US} AS us, ${LAZY}) AS clock
WHERE name = $1 AND ${holder('owner')} = $2 AND expires_at > us / 1000
RETURNING wanted_until > 0, owner IS NOT NULL,
  CASE WHEN owner IS NOT NULL THEN ${telling('$5', `concat_ws(' ', $6::text, ${holder('owner')}, first_token, expires_at)`)}
    WHEN wanted_until > 0 THEN ${telling('$5', '$6')} END`,

    /** (name, owner): out of the queue */
    leave: `UPDATE ${table} SET owner = replace(owner, concat('${NEXT}', $2::text, '${NEXT}'), '${NEXT}') FROM ${LAZILY}
WHERE name = $1 AND strpos(owner, concat('${NEXT}', $2::text, '${NEXT}')) > 0`,

    /** (name): remaining ms, wanted ms, last token, whether it is shared, whether it is wanted alone */
    look: `SELECT ${row} FROM ${table} WHERE name = $1`,

    /**
     * (name, ms, enoughMs, owner): the columns of `survey`, and whether the waiter is registered, by a queue entry or a wait marker.
     * That is `false` if the queue has room for the owner, if the key was released meanwhile, or if two waiters write at once.
     */
    want: `WITH word AS (
  UPDATE ${table} SET wanted_until = ${aloneUntil(`${NOW} + ${wordMs}`)} FROM ${LAZILY}
  WHERE name = $1 AND expires_at > ${NOW} AND ${mustMark} AND NOT ${isSaid} RETURNING 1
)
SELECT ${standing}, ${isIn} OR (${mustMark} AND ${isSaid}) OR EXISTS (SELECT 1 FROM word) FROM ${table} WHERE name = $1`,

    /** (after): the last key of the slice, if there are more behind it. */
    slice: `SELECT name FROM ${table} WHERE name > $1 ORDER BY name LIMIT 1 OFFSET ${String(SLICE - 1)}`,

    /** (after, to) */
    purge: `DELETE FROM ${table} WHERE name > $1 AND ($2::text IS NULL OR name <= $2)
AND expires_at <= ${NOW} AND last_token < (${NOW} - ${String(IDLE_MS)}) * 1000`,

    ping: `SELECT 1 FROM ${table} LIMIT 1`,

    /** (channel, payload) */
    notify: 'SELECT pg_notify($1, $2)',
  };
}

/** SQL: whether the row has a queue with room for another waiter. */
function hasRoom(owner: string): string {
  return `(right(${owner}, 1) = '${NEXT}' AND length(${owner}) < ${String(LONGEST_QUEUE)})`;
}

/** SQL: who holds a key. */
function holder(owner: string): string {
  return `split_part(${owner}, '${NEXT}', 1)`;
}

/** SQL: those behind that name; all, if it is not there. Who was before it has not taken a key that was free, and may be dead. */
function after(name: string, names: string): string {
  const place = `strpos(${names}, ${name})`;
  return `substr(${names}, ${place} + CASE WHEN ${place} > 0 THEN length(${name}) ELSE 1 END)`;
}

/** SQL: those who wait for it in the queue. */
function queue(owner: string): string {
  return `CASE WHEN strpos(${owner}, '${NEXT}') > 0 THEN substr(${owner}, strpos(${owner}, '${NEXT}') + 1) ELSE '' END`;
}
