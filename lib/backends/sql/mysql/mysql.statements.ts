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

/** By the clock of the server in UTC, whatever the time zone of the session. */
const NOW_US = `TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))`;
const NOW = `(${NOW_US} DIV 1000)`;

/** Who holds a key, and those who wait for it in the queue. */
const HOLDER = `SUBSTRING_INDEX(owner, '${NEXT}', 1)`;
const QUEUE = `IF(LOCATE('${NEXT}', owner) > 0, SUBSTRING(owner, LOCATE('${NEXT}', owner) + 1), '')`;
/** A parameter that is joined with `owner`. MySQL refuses to join texts of two character sets. */
const NAME = 'CONVERT(? USING ascii) COLLATE ascii_bin';
/** The key is free, and nobody waits for it. */
const IS_QUIET = 'expires_at = 0 AND wanted_until = 0';

export const mysqlMarks: MarkDialect = {
  now: NOW,
  // Also for the names of all who share a key, which are no few.
  types: { name: 'varbinary(512)', text: 'mediumtext CHARACTER SET ascii COLLATE ascii_bin' },
  storage: ' ENGINE=InnoDB',
  value: () => '?',
  whole: () => '?',
  orReplaceEnded: () => `ON DUPLICATE KEY UPDATE
  mark = IF(ends_at <= ${NOW}, VALUES(mark), mark),
  ends_at = IF(ends_at <= ${NOW}, VALUES(ends_at), ends_at)`,
};

/** `varbinary`: every collation that all versions know folds case, accents or trailing blanks of some keys. */
export function lockTableDdl(table: string): string {
  return `CREATE TABLE IF NOT EXISTS ${table} (
  \`name\` varbinary(512) NOT NULL PRIMARY KEY,
  \`owner\` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NULL,
  \`first_token\` bigint NOT NULL,
  \`last_token\` bigint NOT NULL,
  \`expires_at\` bigint NOT NULL,
  \`wanted_until\` bigint NOT NULL DEFAULT 0
) ENGINE=InnoDB`;
}

/**
 * SQL of the lock table for MySQL ≥ 8 and MariaDB ≥ 10.6, one text for both. Both names are quoted already. The answer of an
 * UPDATE is its insert id, set by LAST_INSERT_ID(): a count of rows means different things under different flags.
 * No result depends on whether an assignment sees the old or the new value of a column: the two servers can differ in that.
 */
export function mysqlStatements(table: string, markTable: string) {
  const replayed = `${HOLDER} = ? AND expires_at > ${NOW}`;
  const next = `GREATEST(last_token + 1, ${NOW_US})`;
  // (leaseMs, leaseMs). A statement's time is that of its beginning, and it may wait for the table while a later one passes: it
  // must not end the lease sooner. Two leases at most: after the clock was set back, the old end lies far in the future.
  const extended = `GREATEST(${NOW} + ?, LEAST(expires_at, ${NOW} + 2 * ?))`;
  const echo = `LEAST(wanted_until, ${NOW} + ${String(ECHO_MS)})`;
  const row = `expires_at - ${NOW}, wanted_until - ${NOW}, last_token, ${isShared('owner')}, ${isWantedAlone(NOW)}`;
  const isFree = `expires_at <= ${NOW}`;
  const following = `GREATEST(first_token + ?, ${NOW_US})`;
  const told = `IF(${QUEUE} = '', wanted_until, ${aloneUntil(`GREATEST(wanted_until, ${NOW} + ${String(3 * ECHO_MS)})`)})`;
  const swap = (place = '', text = ''): string => `UPDATE ${table} AS l${place} SET
  last_token = GREATEST(last_token + LEAST(?, 1), first_token + ? - 1),
  expires_at = ? + 0 * LAST_INSERT_ID(1),
  owner = ${ownerLeft('?', NOW)}${text}
WHERE l.name = ? AND owner = ? AND expires_at = ?`;
  return {
    /**
     * (name, owner with its end, turns, leaseMs, and these three again): the first token, or 1. It takes a key that is new, or that is
     * free while nobody waits. MariaDB would spend more time on the text of `acquire` than on the row. A refusal is not 0, because it
     * must replace the id from VALUES, also on a server that reads 0 as "no id".
     */
    take: `INSERT INTO ${table} (name, owner, first_token, last_token, expires_at)
VALUES (?, ?, LAST_INSERT_ID(${NOW_US}), ${NOW_US} + ? - 1, ${NOW} + ?)
ON DUPLICATE KEY UPDATE
  owner = IF(${IS_QUIET}, ?, owner),
  first_token = IF(${IS_QUIET}, LAST_INSERT_ID(${next}), first_token + 0 * LAST_INSERT_ID(1)),
  last_token = IF(${IS_QUIET}, ${next} + ? - 1, last_token),
  expires_at = IF(${IS_QUIET}, ${NOW} + ?, expires_at)`,

    /**
     * (owner, turns, owner, turns, owner, owner with its end × 3, owner, leaseMs × 2, name, owner, owner with its end, longest `owner`
     * that may be joined): the first token of a grant; 1 if the owner has joined the queue; otherwise 0. The current holder gets the same
     * block again, with a full lease. An owner that takes a free key drops the waiters ahead of it, which may be dead.
     *
     * The last assignment reads `owner` after it was written. Its condition is true for a grant with either the old or the new value.
     */
    acquire: `UPDATE ${table} SET
  first_token = IF(${isFree}, LAST_INSERT_ID(${next}), first_token + 0 * LAST_INSERT_ID(IF(${HOLDER} = ?, first_token, 1))),
  last_token = IF(${isFree}, ${next} + ? - 1, IF(${HOLDER} = ?, GREATEST(last_token, first_token + ? - 1), last_token)),
  wanted_until = IF(expires_at = 0, ${echo}, wanted_until),
  owner = IF(${HOLDER} = ?, owner, IF(${isFree}, CONCAT(${NAME}, SUBSTRING_INDEX(${QUEUE}, ?, -1)), CONCAT(owner, ${NAME}))),
  expires_at = IF(${isFree} OR ${HOLDER} = ?, ${extended}, expires_at)
WHERE name = ? AND (${isFree} OR ${HOLDER} = ? OR (owner LIKE '%${NEXT}' AND LOCATE(?, owner) = 0 AND CHAR_LENGTH(owner) <= ?))`,

    /**
     * (owner, owner, turns, turns, leaseMs, leaseMs, owner, name, whether it gives way, owner): the first token for the first reader or
     * permit, or 0. Old wait markers expire soon, and waiters renew theirs. Writers that were in the queue get a marker.
     */
    share: `UPDATE ${table} SET
  first_token = LAST_INSERT_ID(IF(${replayed}, first_token, ${next})),
  last_token = IF(${replayed}, GREATEST(last_token, first_token + ? - 1), ${next} + ? - 1),
  wanted_until = IF(${QUEUE} <> '', ${aloneUntil(`${NOW} + ${String(SHARED_WORD.ms)}`)}, ${echo}),
  expires_at = ${extended},
  owner = ?
WHERE name = ? AND (${isFree} AND NOT ${isSpokenFor(NOW, `${table}.`, '? = 1')} OR ${HOLDER} = ?)`,

    /** (name of the mark, name): what `look` tells; first token, end; a text that is too long for the column */
    survey: `SELECT ${row}, coalesce(owner, ''), first_token, expires_at, mark
FROM ${table} AS l LEFT JOIN ${markTable} AS m ON m.name = ? WHERE l.name = ?`,

    /** (turns, turns, end, owner, name, owner and end as they were seen): 1 if they still stood there */
    swap: swap(),

    /** (name of the mark, turns, turns, end, owner, text, its end, name, owner and end as they were seen): the same */
    swapLong: swap(` JOIN ${markTable} AS m ON m.name = ?`, ', mark = ?, ends_at = ?'),

    /** (ms, name, owner as it was seen): 1 if it still holds the key */
    ask: `UPDATE ${table} SET wanted_until = ${togetherUntil(`${NOW} + ?`, NOW)} + 0 * LAST_INSERT_ID(1)
WHERE name = ? AND (owner = ? OR NOT ${isShared('owner')}) AND expires_at > ${NOW}`,

    /** (graceMs, name, graceMs) */
    withdraw: `UPDATE ${table} SET wanted_until = ${aloneUntil(`${NOW} + ?`)}
WHERE name = ? AND ${isShared('owner')} AND ${isWantedAlone(NOW)} AND wanted_until > ${NOW} + ?`,

    /** (name): a row that is free, unless there is one already. */
    create: `INSERT INTO ${table} (name, owner, first_token, last_token, expires_at) VALUES (?, NULL, 0, 0, 0)
ON DUPLICATE KEY UPDATE name = name`,

    /** (leaseMs, leaseMs, name, owner): 1 if it was still the owner's */
    renew: `UPDATE ${table} SET expires_at = ${extended} + 0 * LAST_INSERT_ID(1)
WHERE name = ? AND ${HOLDER} = ? AND expires_at > ${NOW}`,

    /** (used, name, owner with its end): 1 if nobody waits. Free is 0, not now: a clock that steps back must not revive the lease. */
    free: `UPDATE ${table} SET
  last_token = LEAST(last_token, first_token + ? - 1),
  expires_at = 0 * LAST_INSERT_ID(1),
  owner = NULL
WHERE name = ? AND owner = ? AND wanted_until = 0 AND expires_at > ${NOW}`,

    /**
     * (used, used, last in the queue, the same, name, owner, owner with its end): 1 if the next one in the queue was granted the key. Who
     * waits without a place gets a chance, too: then it is only released.
     */
    passOn: `UPDATE ${table} SET
  last_token = ${following} + ${String(MAX_TURNS - 1)},
  first_token = ${following},
  expires_at = ${NOW} + ${String(GRANT_MS)},
  wanted_until = 0 * LAST_INSERT_ID(1),
  owner = CONCAT(REPLACE(${QUEUE}, ?, ''), ${NAME})
WHERE name = ? AND ${HOLDER} = ? AND owner <> ? AND wanted_until <= ${NOW} + ${String(ECHO_MS)} AND expires_at > ${NOW}`,

    /** (used, keepMs, keepMs, name, owner): 1, or 2 if somebody waits */
    release: `UPDATE ${table} SET
  last_token = LEAST(last_token, first_token + ? - 1),
  wanted_until = IF(LAST_INSERT_ID(IF(${QUEUE} <> '' OR wanted_until > ${NOW}, 2, 1)) = 2, ${told}, 0),
  expires_at = IF(? > 0, ${NOW} + ?, 0),
  owner = NULL
WHERE name = ? AND ${HOLDER} = ? AND expires_at > ${NOW}`,

    /** (name): remaining ms, wanted ms, last token, whether it is shared, whether it is wanted alone, owner */
    look: `SELECT ${row}, owner FROM ${table} WHERE name = ?`,

    /** (owner with both its ends, name, the same): 1 if it was there */
    leave: `UPDATE ${table} SET owner = REPLACE(owner, ?, '${NEXT}'), first_token = first_token + 0 * LAST_INSERT_ID(1)
WHERE name = ? AND LOCATE(?, owner) > 0`,

    /** (ms, name): 1 if it is held */
    want: `UPDATE ${table} SET wanted_until = ${aloneUntil(`${NOW} + ?`)} + 0 * LAST_INSERT_ID(1)
WHERE name = ? AND expires_at > ${NOW}`,

    /** (after): the last key of the slice, if there are more behind it. */
    slice: `SELECT name FROM ${table} WHERE name > ? ORDER BY name LIMIT 1 OFFSET ${String(SLICE - 1)}`,

    /** (after, to, to) */
    purge: `DELETE FROM ${table} WHERE name > ? AND (? IS NULL OR name <= ?)
AND expires_at <= ${NOW} AND last_token < (${NOW} - ${String(IDLE_MS)}) * 1000`,

    ping: `SELECT 1 FROM ${table} LIMIT 1`,
  };
}

/**
 * Statements for many keys, for MariaDB. Each takes one JSON array of rows: the name in hex, the owner followed by NEXT, a number of tokens,
 * and for `takeMany` the lease in ms. A locked row makes the statement fail at once, so one key cannot delay the others. With this
 * `sql_mode`, all assignments read the row as it was before the statement.
 */
export function mariadbBatchStatements(table: string) {
  const upsert = (values: string, changes: string): string => `SET STATEMENT innodb_lock_wait_timeout = 0,
  sql_mode = 'STRICT_ALL_TABLES,SIMULTANEOUS_ASSIGNMENT' FOR
INSERT INTO ${table} (name, owner, first_token, last_token, expires_at)
SELECT UNHEX(hex_name), ${values} FROM JSON_TABLE(?, '$[*]' COLUMNS (
  hex_name text CHARACTER SET ascii PATH '$[0]',
  who varchar(64) CHARACTER SET ascii COLLATE ascii_bin PATH '$[1]',
  tokens bigint PATH '$[2]',
  lease bigint PATH '$[3]'
)) AS asked
ON DUPLICATE KEY UPDATE ${changes}
RETURNING name, owner, first_token, last_token - first_token + 1, expires_at - ${NOW}`;
  const next = 'GREATEST(last_token + 1, VALUES(first_token))';
  const isOurs = `owner = who AND wanted_until = 0 AND expires_at > ${NOW}`;
  return {
    /** Does what `take` does, for each key. */
    takeMany: upsert(
      `who, ${NOW_US}, ${NOW_US} + tokens - 1, ${NOW} + lease`,
      `owner = IF(${IS_QUIET}, who, owner),
  first_token = IF(${IS_QUIET}, ${next}, first_token),
  last_token = IF(${IS_QUIET}, ${next} + tokens - 1, last_token),
  expires_at = IF(${IS_QUIET}, VALUES(expires_at), expires_at)`,
    ),

    /**
     * Does what `free` does, for each key. It is an INSERT, because an UPDATE cannot return rows. It lowers `first_token` by one, so the
     * owner can see that this statement has freed the row. Nothing else uses `first_token` of a free row.
     */
    freeMany: upsert(
      'NULL, 0, 0, 0',
      `last_token = IF(${isOurs}, LEAST(last_token, first_token + tokens - 1), last_token),
  first_token = IF(${isOurs}, first_token - 1, first_token),
  expires_at = IF(${isOurs}, 0, expires_at),
  owner = IF(${isOurs}, NULL, owner)`,
    ),
  };
}
