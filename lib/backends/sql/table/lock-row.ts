/*
 * The constants and SQL expressions that define a row of the lock table. The stored format must not change.
 * docs/internals/storage-formats.md specifies it, including how these constants depend on each other.
 *
 * A wait marker records that a process is waiting for a key. A waiter that has no queue entry writes an expiry time to
 * `wanted_until`, and refreshes it while it waits. A release that finds an unexpired (live) marker notifies the
 * waiters, if the engine supports notifications. The releasing process also delays its own next attempt, so that a
 * waiter can go first. All waiters of a key share this one value. It is odd for a writer (an exclusive waiter), and
 * even for a reader or a permit waiter.
 *
 * - A marker only affects fairness and latency, never mutual exclusion.
 * - Every marker expires, so a crashed waiter delays other processes only for a limited time.
 * - A writer's marker keeps new shared holders out. A reader or permit waiter never overwrites it while the writer
 *   keeps it fresh.
 */

/** Ends each name when the `owner` column lists a holder and its queue: `holder|first|second|`. */
export const ENTRY_END = '|';
/**
 * How long a release reserves the key for the first waiter in the queue (a provisional grant). The waiter confirms the
 * grant with `acquire` before it starts work. This time is longer than the default timeout of one statement, and
 * limits how long a dead waiter blocks the queue.
 */
export const PROVISIONAL_GRANT_MS = 2_500;
/**
 * The maximum number of fencing tokens in one grant. Tokens are based on the clock in µs, so even the last token of the
 * largest grant is only a few ms ahead of the clock.
 */
export const MAX_TURNS = 4096;

/**
 * A row that has been idle for this long can be deleted. Its last token is so far behind the clock that the next token
 * will be larger.
 */
export const PURGE_IDLE_MS = 24 * 60 * 60 * 1000;
/** The number of rows that one purge statement scans. */
export const PURGE_SLICE_ROWS = 200;
/**
 * The grace period: how long a wait marker stays live after the released key is acquired again. The remaining waiters
 * need a moment to write the marker again, and a release during that time would not notice them. With a longer period,
 * a holder could be delayed for waiters that are no longer waiting.
 */
export const MARKER_GRACE_MS = 10;

/**
 * Starts the `owner` column of a row with shared holders. Older versions, which have no shared locks, see the key as
 * held.
 */
export const SHARED_PREFIX = '~';
/**
 * The marker of a writer that waits for shared holders. It blocks new readers, so its TTL is short in case the writer
 * crashes. A live writer refreshes it in time.
 */
export const WRITER_MARKER = { ttlMs: 2_000, refreshBelowMs: 1_500 };
/**
 * The longest TTL of a permit waiter's marker in a row with shared holders. Older versions without shared locks
 * (storage format 1) write markers with a longer TTL, so the TTL distinguishes the two.
 */
export const MAX_PERMIT_MARKER_MS = 1_200;
/**
 * A waiting writer refreshes its marker before the remaining TTL falls below this value. A marker with less time left
 * therefore belongs to a writer that is no longer waiting.
 */
export const STALE_WRITER_MARKER_MS = 1_250;
/** A marker with at most this many ms left is treated as a grace period, not as a waiting writer. */
export const MIN_WRITER_MARKER_MS = 2 * MARKER_GRACE_MS;

/** SQL: whether the current or most recent hold of the key is shared. */
export function isSharedSql(owner: string): string {
  return `coalesce(${owner}, '') LIKE '${SHARED_PREFIX}%'`;
}

/**
 * SQL: whether a writer is waiting. An odd marker belongs to a writer. Older versions (storage format 1) have only
 * writers, but write even markers too. In a row with shared holders, an even marker therefore also counts as a writer's
 * if its TTL exceeds `MAX_PERMIT_MARKER_MS`.
 */
export function isWriterWaitingSql(now: string, row = ''): string {
  const until = `${row}wanted_until`;
  const isFormat1Writer = `${isSharedSql(`${row}owner`)} AND ${until} > ${now} + ${String(MAX_PERMIT_MARKER_MS)}`;
  return `(${until} > ${now} + ${String(MIN_WRITER_MARKER_MS)} AND (${until} % 2 = 1 OR ${isFormat1Writer}))`;
}

/**
 * SQL: whether a reader has to leave a free key to a waiting writer.
 *
 * @param yieldsToWriters SQL: whether this also applies after an exclusive hold. It always applies after a shared hold
 */
export function isReservedForWriterSql(now: string, row: string, yieldsToWriters: string): string {
  return `(${isWriterWaitingSql(now, row)} AND (${isSharedSql(`${row}owner`)} OR ${yieldsToWriters}))`;
}

/** SQL: the value of a writer's marker, which is odd. */
export function writerMarkerSql(until: string): string {
  return `((${until}) | 1)`;
}

/**
 * SQL: the value of a reader's or permit waiter's marker, which is even. The stored marker is kept if it belongs to a
 * waiting writer or expires later, because another waiter may have written it since the row was read.
 *
 * @param greatest the engine's name for the function that returns the largest of its arguments
 */
export function sharedMarkerSql(until: string, now: string, greatest = 'greatest'): string {
  const isLiveWriter = `wanted_until % 2 = 1 AND wanted_until > ${now} + ${String(STALE_WRITER_MARKER_MS)}`;
  return `CASE WHEN ${isLiveWriter} THEN wanted_until ELSE ${greatest}(wanted_until, (${until}) & -2) END`;
}

/**
 * SQL: the new `owner` column after a compare-and-swap of the shared holders. An empty holder list (only
 * `SHARED_PREFIX`) becomes NULL, unless a wait marker is live. Only waiters need to know that the key was shared.
 */
export function ownerAfterSwapSql(owner: string, now: string): string {
  return `nullif(${owner}, CASE WHEN wanted_until <= ${now} THEN '${SHARED_PREFIX}' END)`;
}
