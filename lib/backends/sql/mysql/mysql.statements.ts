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

const sql = sqlTag('?');

/** By the clock of the server in UTC, whatever the time zone of the session. */
const NOW_US = `TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))`;
const NOW = `(${NOW_US} DIV 1000)`;

/** Who holds a key, and those who wait for it in the queue. */
const HOLDER = `SUBSTRING_INDEX(owner, '${ENTRY_END}', 1)`;
const QUEUE = `IF(LOCATE('${ENTRY_END}', owner) > 0, SUBSTRING(owner, LOCATE('${ENTRY_END}', owner) + 1), '')`;
/** Converts a parameter that is concatenated with `owner`, because MySQL refuses to mix character sets. */
const ascii = (parameter: string): string => `CONVERT(${parameter} USING ascii) COLLATE ascii_bin`;
/** The key is free, and nobody waits for it. */
const IS_QUIET = 'expires_at = 0 AND wanted_until = 0';

export const mysqlMarkDialect: MarkDialect = {
  now: NOW,
  // Also for the names of all who share a key, which are no few.
  types: { name: 'varbinary(512)', text: 'mediumtext CHARACTER SET ascii COLLATE ascii_bin' },
  tableOptions: ' ENGINE=InnoDB',
  sql,
  asBigint: '',
  orReplaceExpired: () => `ON DUPLICATE KEY UPDATE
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
 * The statements of the lock table for MySQL ≥ 8 and MariaDB ≥ 10.6. Both table names are already quoted. docs/storage-formats.md
 * specifies the rows. `:name` is the owner as it is stored, and `:entry` is that name followed by NEXT.
 *
 * A write returns its result as the insert id, which it sets with LAST_INSERT_ID(), because the meaning of a row count depends on
 * connection flags. The id is 0 if no row matched and 1 if one did, unless the statement says otherwise. No result depends on whether
 * an assignment sees the old or the new value of a column, because the two servers can differ in that.
 */
export function mysqlStatements(table: string, markTable: string) {
  const replayed = `${HOLDER} = :name AND expires_at > ${NOW}`;
  const next = `GREATEST(last_token + 1, ${NOW_US})`;
  // A statement reads the clock when it starts, and a later one can overtake it, so it must not shorten the lease. The limit of two
  // leases is for a clock that was set back, which leaves the old expiry far in the future.
  const extended = `GREATEST(${NOW} + :leaseMs, LEAST(expires_at, ${NOW} + 2 * :leaseMs))`;
  const echo = `LEAST(wanted_until, ${NOW} + ${MARKER_GRACE_MS})`;
  const isFree = `expires_at <= ${NOW}`;
  const following = `GREATEST(first_token + :used, ${NOW_US})`;
  const told = `IF(${QUEUE} = '', wanted_until, ${writerMarkerSql(`GREATEST(wanted_until, ${NOW} + ${3 * MARKER_GRACE_MS})`)})`;
  const swapParams = ['key', 'seenOwner', 'seenExpiresAt', 'owner', 'expiresAt', 'turns'] as const;
  const swap = (join = '', assignments = ''): string => `UPDATE ${table} AS l${join} SET
  last_token = GREATEST(last_token + LEAST(:turns, 1), first_token + :turns - 1),
  expires_at = :expiresAt + 0 * LAST_INSERT_ID(1),
  owner = ${ownerAfterSwapSql(':owner', NOW)}${assignments}
WHERE l.name = :key AND owner = :seenOwner AND expires_at = :seenExpiresAt`;
  return {
    /**
     * Takes a key that is new, or is free while nobody waits. MariaDB would spend more time on the text of `acquire` than on the row.
     * Returns the first token, or 1 if it refuses. A refusal must replace the id from VALUES, and a server may read 0 as "no id".
     */
    take: sql('key', 'entry', 'turns', 'leaseMs')`
INSERT INTO ${table} (name, owner, first_token, last_token, expires_at)
VALUES (:key, :entry, LAST_INSERT_ID(${NOW_US}), ${NOW_US} + :turns - 1, ${NOW} + :leaseMs)
ON DUPLICATE KEY UPDATE
  owner = IF(${IS_QUIET}, :entry, owner),
  first_token = IF(${IS_QUIET}, LAST_INSERT_ID(${next}), first_token + 0 * LAST_INSERT_ID(1)),
  last_token = IF(${IS_QUIET}, ${next} + :turns - 1, last_token),
  expires_at = IF(${IS_QUIET}, ${NOW} + :leaseMs, expires_at)`,

    /**
     * Returns the first token of a grant, or 1 if the owner has joined the queue. It joins while `owner` is at most `maxLength` long.
     * The current holder gets the same block again, with a full lease. An owner that takes a free key drops the waiters ahead of it,
     * which may be dead.
     *
     * The last assignment reads `owner` after it was written. Its condition is true for a grant with either the old or the new value.
     */
    acquire: sql('key', 'name', 'entry', 'turns', 'leaseMs', 'maxLength')`UPDATE ${table} SET
  first_token = IF(${isFree}, LAST_INSERT_ID(${next}), first_token + 0 * LAST_INSERT_ID(IF(${HOLDER} = :name, first_token, 1))),
  last_token = IF(${isFree}, ${next} + :turns - 1, IF(${HOLDER} = :name, GREATEST(last_token, first_token + :turns - 1), last_token)),
  wanted_until = IF(expires_at = 0, ${echo}, wanted_until),
  owner = IF(${HOLDER} = :name, owner, IF(${isFree}, CONCAT(${ascii(':entry')}, SUBSTRING_INDEX(${QUEUE}, :entry, -1)), CONCAT(owner, ${ascii(':entry')}))),
  expires_at = IF(${isFree} OR ${HOLDER} = :name, ${extended}, expires_at)
WHERE name = :key AND (${isFree} OR ${HOLDER} = :name OR (owner LIKE '%${ENTRY_END}' AND LOCATE(:entry, owner) = 0 AND CHAR_LENGTH(owner) <= :maxLength))`,

    /**
     * Returns the first token for the first shared holder. It cuts the wait marker short, and the remaining waiters write it again.
     * The queue is overwritten, so the writers in it get a wait marker.
     */
    share: sql('key', 'name', 'turns', 'leaseMs', 'givesWay')`UPDATE ${table} SET
  first_token = LAST_INSERT_ID(IF(${replayed}, first_token, ${next})),
  last_token = IF(${replayed}, GREATEST(last_token, first_token + :turns - 1), ${next} + :turns - 1),
  wanted_until = IF(${QUEUE} <> '', ${writerMarkerSql(`${NOW} + ${WRITER_MARKER.ttlMs}`)}, ${echo}),
  expires_at = ${extended},
  owner = :name
WHERE name = :key AND (${isFree} AND NOT ${isReservedForWriterSql(NOW, `${table}.`, ':givesWay = 1')} OR ${HOLDER} = :name)`,

    survey: sql('key', 'markKey')`SELECT ${{ ...snapshotColumns(NOW), holders: 'mark' }}
FROM ${table} AS l LEFT JOIN ${markTable} AS m ON m.name = :markKey WHERE l.name = :key`,

    /** Compare-and-swap of the shared holders. */
    swap: sql(...swapParams)`${swap()}`,

    /** `swap` that also writes a long list of holders to the marks table. */
    swapLong: sql(...swapParams, 'markKey', 'holders', 'markEndsAt')`
${swap(` JOIN ${markTable} AS m ON m.name = :markKey`, ', mark = :holders, ends_at = :markEndsAt')}`,

    ask: sql('key', 'seenOwner', 'ms')`
UPDATE ${table} SET wanted_until = ${sharedMarkerSql(`${NOW} + :ms`, NOW)} + 0 * LAST_INSERT_ID(1)
WHERE name = :key AND (owner = :seenOwner OR NOT ${isSharedSql('owner')}) AND expires_at > ${NOW}`,

    withdraw: sql('key', 'graceMs')`UPDATE ${table} SET wanted_until = ${writerMarkerSql(`${NOW} + :graceMs`)}
WHERE name = :key AND ${isSharedSql('owner')} AND ${isWriterWaitingSql(NOW)} AND wanted_until > ${NOW} + :graceMs`,

    /** Inserts a free row, unless the key has a row. */
    create: sql('key')`
INSERT INTO ${table} (name, owner, first_token, last_token, expires_at) VALUES (:key, NULL, 0, 0, 0)
ON DUPLICATE KEY UPDATE name = name`,

    renew: sql('key', 'name', 'leaseMs')`UPDATE ${table} SET expires_at = ${extended} + 0 * LAST_INSERT_ID(1)
WHERE name = :key AND ${HOLDER} = :name AND expires_at > ${NOW}`,

    /** Releases a key that nobody waits for. A free row expires at 0, not now, so a clock that steps back cannot revive the lease. */
    free: sql('key', 'entry', 'used')`UPDATE ${table} SET
  last_token = LEAST(last_token, first_token + :used - 1),
  expires_at = 0 * LAST_INSERT_ID(1),
  owner = NULL
WHERE name = :key AND owner = :entry AND wanted_until = 0 AND expires_at > ${NOW}`,

    /**
     * Hands the key to the first waiter in the queue. `again` is a queue entry to append, or ''. A wait marker prevents the handoff, so
     * that waiters outside the queue are not starved.
     */
    passOn: sql('key', 'name', 'entry', 'used', 'again')`UPDATE ${table} SET
  last_token = ${following} + ${MAX_TURNS - 1},
  first_token = ${following},
  expires_at = ${NOW} + ${PROVISIONAL_GRANT_MS},
  wanted_until = 0 * LAST_INSERT_ID(1),
  owner = CONCAT(REPLACE(${QUEUE}, :again, ''), ${ascii(':again')})
WHERE name = :key AND ${HOLDER} = :name AND owner <> :entry AND wanted_until <= ${NOW} + ${MARKER_GRACE_MS} AND expires_at > ${NOW}`,

    /** Returns 1, or 2 if another process is waiting. */
    release: sql('key', 'name', 'used', 'keepMs')`UPDATE ${table} SET
  last_token = LEAST(last_token, first_token + :used - 1),
  wanted_until = IF(LAST_INSERT_ID(IF(${QUEUE} <> '' OR wanted_until > ${NOW}, 2, 1)) = 2, ${told}, 0),
  expires_at = IF(:keepMs > 0, ${NOW} + :keepMs, 0),
  owner = NULL
WHERE name = :key AND ${HOLDER} = :name AND expires_at > ${NOW}`,

    look: sql('key')`SELECT ${{ ...rowColumns(NOW), owner: 'owner' }} FROM ${table} WHERE name = :key`,

    /** `delimited` is the owner's name with NEXT on both sides. */
    leave: sql('key', 'delimited')`
UPDATE ${table} SET owner = REPLACE(owner, :delimited, '${ENTRY_END}'), first_token = first_token + 0 * LAST_INSERT_ID(1)
WHERE name = :key AND LOCATE(:delimited, owner) > 0`,

    want: sql('key', 'ms')`UPDATE ${table} SET wanted_until = ${writerMarkerSql(`${NOW} + :ms`)} + 0 * LAST_INSERT_ID(1)
WHERE name = :key AND expires_at > ${NOW}`,

    ...maintenanceStatements(sql, table, NOW),
  };
}

/**
 * Statements for many keys, for MariaDB. Each takes one JSON array of rows: the name in hex, the owner followed by NEXT, a number of tokens,
 * and for `takeMany` the lease in ms. A locked row makes the statement fail at once, so one key cannot delay the others. With this
 * `sql_mode`, all assignments read the row as it was before the statement.
 */
export function mariadbBatchStatements(table: string) {
  const after = {
    ...{ key: 'name', owner: 'owner', first: 'first_token' },
    ...{ turns: 'last_token - first_token + 1', remainingMs: `expires_at - ${NOW}` },
  };
  const upsert = (values: string, changes: string) => sql('rows')`SET STATEMENT innodb_lock_wait_timeout = 0,
  sql_mode = 'STRICT_ALL_TABLES,SIMULTANEOUS_ASSIGNMENT' FOR
INSERT INTO ${table} (name, owner, first_token, last_token, expires_at)
SELECT UNHEX(hex_name), ${values} FROM JSON_TABLE(:rows, '$[*]' COLUMNS (
  hex_name text CHARACTER SET ascii PATH '$[0]',
  who varchar(64) CHARACTER SET ascii COLLATE ascii_bin PATH '$[1]',
  tokens bigint PATH '$[2]',
  lease bigint PATH '$[3]'
)) AS asked
ON DUPLICATE KEY UPDATE ${changes}
RETURNING ${after}`;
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
