/* The row protocol of the lock table. It is frozen: docs/storage-formats.md specifies it, with the invariants between these constants. */

/** Ends each name in a row with a queue. */
export const ENTRY_END = '|';
/**
 * The length of the provisional grant that a release makes to the first waiter in the queue. The waiter confirms it with `acquire`
 * before it starts work. It is longer than the timeout of one statement, and limits how long a dead waiter blocks the queue.
 */
export const PROVISIONAL_GRANT_MS = 2_500;
/** How many tokens one grant can carry. A block this long still lies within a few ms of the clock that tokens are minted from. */
export const MAX_TURNS = 4096;

/** A row idle for so long is forgotten: its last token lies so far behind the clock that the next is larger. */
export const PURGE_IDLE_MS = 24 * 60 * 60 * 1000;
/** Rows that one purge looks at. */
export const PURGE_SLICE_ROWS = 200;
/**
 * How long a word of waiting outlives the release that answered it: the others who waited need a moment to leave theirs
 * again, and a release in between would pass them over. Longer, and who waits no more would slow the last holder down.
 */
export const MARKER_GRACE_MS = 10;

/** With it begins the owner of a row that several hold together. Processes that know nothing of that find the key taken. */
export const SHARED_PREFIX = '~';
/**
 * Who waits for a shared key alone keeps others out by its word. So a word in such a row is a short one, for those who die; who lives
 * leaves it again in time.
 */
export const WRITER_MARKER = { ttlMs: 2_000, refreshBelowMs: 1_500 };
/** Who waits for a place among those who share a key leaves a word that is shorter still: those of version 0.1.0 are longer. */
export const MAX_PERMIT_MARKER_MS = 1_200;
/** A waiting writer renews its word before less than this is left of it. So one with less is that of a writer who has gone. */
export const STALE_WRITER_MARKER_MS = 1_250;
/** Less of a word than this is only an echo. */
export const MIN_WRITER_MARKER_MS = 2 * MARKER_GRACE_MS;

/** SQL: whether several hold the key, or did so last. */
export function isSharedSql(owner: string): string {
  return `coalesce(${owner}, '') LIKE '${SHARED_PREFIX}%'`;
}

/**
 * SQL: whether a writer waits. Version 0.1.0 has only writers. Their words are odd or even, but in a shared row they last longer than
 * any other even one.
 */
export function isWriterWaitingSql(now: string, row = ''): string {
  const until = `${row}wanted_until`;
  const isOld = `${isSharedSql(`${row}owner`)} AND ${until} > ${now} + ${String(MAX_PERMIT_MARKER_MS)}`;
  return `(${until} > ${now} + ${String(MIN_WRITER_MARKER_MS)} AND (${until} % 2 = 1 OR ${isOld}))`;
}

/**
 * SQL: whether a reader has to wait although the key is free, because a writer goes first.
 *
 * @param givesWay whether that is so also after another writer, and not only after readers
 */
export function isReservedForWriterSql(now: string, row: string, givesWay: string): string {
  return `(${isWriterWaitingSql(now, row)} AND (${isSharedSql(`${row}owner`)} OR ${givesWay}))`;
}

/** SQL: the word of a writer. */
export function writerMarkerSql(until: string): string {
  return `((${until}) | 1)`;
}

/**
 * SQL: the word of a reader, or of who wants a permit. One that counts for more may have come meanwhile, and stays.
 *
 * @param greatest the function that returns the greatest of its arguments
 */
export function sharedMarkerSql(until: string, now: string, greatest = 'greatest'): string {
  const isOfLiving = `wanted_until % 2 = 1 AND wanted_until > ${now} + ${String(STALE_WRITER_MARKER_MS)}`;
  return `CASE WHEN ${isOfLiving} THEN wanted_until ELSE ${greatest}(wanted_until, (${until}) & -2) END`;
}

/** SQL: the owner of a row that somebody has left. If nobody holds it any more, that it was shared matters only to who waits. */
export function ownerAfterSwapSql(owner: string, now: string): string {
  return `nullif(${owner}, CASE WHEN wanted_until <= ${now} THEN '${SHARED_PREFIX}' END)`;
}
