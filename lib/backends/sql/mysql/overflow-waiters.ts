/*
 * The order of the waiters that find the queue full, which on MySQL and MariaDB holds only four.
 *
 * The oldest of them writes an overflow marker: its arrival time, negated, in `wanted_until`. The value is in the past,
 * so a release still hands the key off. While the marker exists, the last queue entry is reserved. The oldest waiter
 * takes that entry and removes the marker, and the next oldest then writes its own. The marker only affects the order.
 */

import { systemClock } from '../../../core/util/clock.js';
import { ExpiringMap } from '../../../core/util/expiring-map.js';
import { MARKER_GRACE_MS } from '../table/lock-row.js';
import { MAX_LENGTH_IF_RESERVED, MAX_LENGTH_TO_JOIN } from './owner-column.js';

/** Longer than any poll interval. */
const STATE_TTL_MS = 5_000;
/** Markers have a resolution of 1 ms, and each of the two clocks rounds. */
const TOLERANCE_MS = 2;
/**
 * Earlier releases remove the marker and take the reserved entry. A waiter that has found the marker missing this often
 * writes a wait marker instead, so that they cannot starve it.
 */
const MAX_MISSING_MARKERS = 8;
/** A waiter that loses its marker after this long writes a wait marker at once, or it would wait for many long holds. */
const LONG_RESERVATION_MS = 250;
/** A reserved entry that stays empty for this long is open to any waiter, because the marker's waiter may be gone. */
const MAX_UNCLAIMED_MS = 250;

/** What a waiter outside the queue does after a poll. */
type OverflowStep = 'join' | 'writeOverflowMarker' | 'waitAsOldest' | 'waitBehind' | 'writeWaitMarker';

interface OverflowPoll {
  readonly ownerLength: number;
  readonly wantedMs: number;
  /** How long the waiter of the overflow marker had waited when the server read the row; -1 if there is no marker. */
  readonly overflowMs: number;
  /** How long this waiter had waited before and after that read. */
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** The state of this process's waiters that are outside a queue. */
export class OverflowWaiters {
  readonly #missingMarkers = new ExpiringMap<number>();
  /** When each waiter first found the reserved entry empty, since it last found the queue full. */
  readonly #unclaimedSince = new ExpiringMap<number>();
  /** Since when each waiter has found its own marker in every poll. */
  readonly #reservedSince = new ExpiringMap<number>();
  readonly #admitted = new ExpiringMap<true>();

  nextStep(owner: string, { ownerLength, wantedMs, overflowMs, beforeMs, afterMs }: OverflowPoll): OverflowStep {
    const now = systemClock.mono();
    const expiresAt = now + STATE_TTL_MS;
    const isOldest = overflowMs <= afterMs + TOLERANCE_MS;
    const unclaimedSince = this.#unclaimedSince.take(owner) ?? now;
    const reservedSince = this.#reservedSince.take(owner) ?? now;
    const mayTakeLastEntry = isOldest || now - unclaimedSince > MAX_UNCLAIMED_MS;
    // If there is room for two, the marker's waiter has missed its entry, and may be dead.
    if (ownerLength <= (mayTakeLastEntry ? MAX_LENGTH_TO_JOIN : MAX_LENGTH_IF_RESERVED)) {
      this.#admitted.set(owner, true, expiresAt);
      return 'join';
    }
    if (ownerLength <= MAX_LENGTH_TO_JOIN) this.#unclaimedSince.set(owner, unclaimedSince, expiresAt);
    // A live wait marker occupies the column, and the next release will erase the queue anyway.
    if (wantedMs > MARKER_GRACE_MS) return 'writeWaitMarker';
    let missing = this.#missingMarkers.get(owner) ?? 0;
    if (overflowMs < 0) missing = now - reservedSince > LONG_RESERVATION_MS ? Infinity : missing + 1;
    else if (isOldest) this.#reservedSince.set(owner, reservedSince, expiresAt);
    // Only the oldest waiter counts, because the others find the marker missing whenever an older waiter joins.
    else missing = 0;
    this.#missingMarkers.set(owner, missing, expiresAt);
    if (missing > MAX_MISSING_MARKERS) return 'writeWaitMarker';
    if (overflowMs < Math.max(0, beforeMs - TOLERANCE_MS)) return 'writeOverflowMarker';
    return isOldest ? 'waitAsOldest' : 'waitBehind';
  }

  /** Whether this attempt may take the reserved entry. Returns `true` once for each `join` step. */
  takeAdmission(owner: string): boolean {
    return this.#admitted.take(owner) === true;
  }
}
