import { WRITER_MARKER } from '../table/lock-row.js';
import type { RowStatus, WaitMarker } from '../table/lock-table.js';

/**
 * The base TTL of a wait marker, the value in a key's row that records that a process is waiting. If the waiter
 * crashes, its marker causes one unnecessary notification, and delays the releasing process's next attempt once.
 */
export const MARKER_TTL_MS = 5_000;
/** The poll interval is this fraction of the elapsed time, so polling lengthens a wait by at most about an eighth. */
const INTERVAL_RATIO = 1 / 8;
/** The range of the oldest waiter's interval. It polls more often than the others, so it usually gets the key next. */
const MIN_INTERVAL_MS = 1;
const MAX_INTERVAL_MS = 50;
/** The other waiters' interval is at least this multiple of the oldest waiter's, up to their own limit. */
const OTHERS_FACTOR = 4;
const OTHERS_MAX_INTERVAL_MS = 100;
/**
 * The oldest waiter's maximum interval is this fraction of how long it has seen the current hold, clamped to 50–500 ms.
 * This reduces polling for a key that is held for a long time, such as a leader's. The other waiters' interval is twice
 * as long, and must not exceed `FALLBACK_POLL_MS`, on which the lengths of markers and provisional grants are based.
 */
const LONG_HOLD_RATIO = 1 / 100;
const LONG_HOLD_MAX_INTERVAL_MS = 500;
/**
 * For each waiter ahead of it, a queued waiter sleeps for half of the mean hold that it has seen, but at most this long.
 * The limit keeps the key from lying idle when short holds follow a long one.
 */
const MAX_TURN_DELAY_MS = 8;
/** Writing a marker competes with the holder for the row, so a marker younger than this is never rewritten. */
const MIN_REFRESH_MS = 10;

/**
 * The poll intervals and wait markers of one waiter that cannot rely on notifications. Times are monotonic ms.
 *
 * The longer a waiter has waited, the longer the TTL of the marker that it writes. A waiter that finds a longer TTL
 * than its own is therefore not the oldest, and polls less often. Without this rule the newest waiter would poll most
 * often, and two processes could pass a key back and forth for seconds while the others starve.
 */
export class PollSchedule {
  /** The hold that the latest poll saw, identified by its last token, and when a poll first saw it. */
  #hold = { last: -1n, seenAt: 0 };
  #holdsSeen = 0;
  #firstPollAt: number | undefined;

  constructor(private readonly since: number) {}

  /** The wait marker to write at time `now`. */
  marker(now: number): WaitMarker {
    const waitedMs = now - this.since;
    const ms = MARKER_TTL_MS + waitedMs;
    // The stored TTL counts down. Refresh it before a waiter that has waited half as long could write a longer one.
    return { ttlMs: ms, refreshBelowMs: ms - MIN_REFRESH_MS - waitedMs / 2 };
  }

  /** The delay before the next poll, given the row that this poll found. */
  nextDelayMs({ last, wantedMs, waitersAhead }: RowStatus, marker: WaitMarker, now: number): number {
    this.#firstPollAt ??= now;

    if (last !== this.#hold.last) {
      this.#hold = { last, seenAt: now };
      this.#holdsSeen++;
    }

    const baseMs = basePollIntervalMs(now - this.#hold.seenAt);
    const maxMs = Math.max(OTHERS_MAX_INTERVAL_MS, 2 * baseMs);

    if (waitersAhead !== undefined) {
      const turnMs = Math.min((now - this.#firstPollAt) / this.#holdsSeen / 2, MAX_TURN_DELAY_MS);
      return clamp(baseMs, waitersAhead * Math.max(baseMs, turnMs), maxMs);
    }

    if (wantedMs <= marker.ttlMs) return baseMs;
    return clamp(OTHERS_FACTOR * baseMs, (now - this.since) * INTERVAL_RATIO, maxMs);
  }
}

/** Shortens an exclusive waiter's marker if the key has shared holders, because the marker then blocks new readers. */
export function capMarkerForRow({ isShared }: RowStatus, marker: WaitMarker): WaitMarker {
  if (isShared !== true) return marker;
  return {
    ttlMs: Math.min(marker.ttlMs, WRITER_MARKER.ttlMs),
    refreshBelowMs: Math.min(marker.refreshBelowMs, WRITER_MARKER.refreshBelowMs),
  };
}

/** The poll interval of the oldest waiter, for a key that has been held for `heldMs`. */
export function basePollIntervalMs(heldMs: number): number {
  const maxMs = Math.max(MAX_INTERVAL_MS, Math.min(heldMs * LONG_HOLD_RATIO, LONG_HOLD_MAX_INTERVAL_MS));
  return clamp(MIN_INTERVAL_MS, heldMs * INTERVAL_RATIO, maxMs);
}

function clamp(minMs: number, ms: number, maxMs: number): number {
  return Math.min(Math.max(ms, minMs), maxMs);
}
