import { WRITER_MARKER } from '../table/lock-row.js';
import type { RowStatus, WaitMarker } from '../table/lock-table.js';

/** How long a word of waiting holds at least. One of a waiter that died is answered for nothing once. */
export const MARKER_TTL_MS = 5_000;
/** The longer something takes, the less often it is looked at, which makes it an eighth longer. */
const SHARE = 1 / 8;
/** For who has waited longest: he looks more often than the others, and so has the next turn. */
const SHORTEST_MS = 1;
const LONGEST_MS = 50;
const OTHERS_SHORTEST = 4;
const OTHERS_LONGEST_MS = 100;
/** Who wants a key that is held for minutes, as leaders hold theirs, can wait for a hundredth of that, and no more than this. */
const PATIENCE = 1 / 100;
const MOST_PATIENT_MS = 1_000;
/** Every word is a write to a row that its holder needs: within so many ms none is left anew. */
const FRESH_MS = 10;

/**
 * How one waiter looks at a key whose release nobody tells. Its word holds the longer the longer it has waited: whoever finds
 * one that outlasts his own would knows that somebody has waited longer. Were it not for that, who has just come would look
 * most often, and two processes could pass a key to and fro for seconds while others wait. Times are monotonic ms.
 */
export class PollSchedule {
  #hold = { last: -1n, seenAt: 0 };

  constructor(private readonly since: number) {}

  /** What to leave in the row at this time. */
  marker(now: number): WaitMarker {
    const waitedMs = now - this.since;
    const ms = MARKER_TTL_MS + waitedMs;
    // It runs out while its writer's wait goes on: it is left anew before those of half the age could outlast it.
    return { ttlMs: ms, refreshBelowMs: ms - FRESH_MS - waitedMs / 2 };
  }

  /** How many ms to let pass before the next look at a key that was found like this. */
  nextDelayMs({ last, wantedMs, waitersAhead: ahead }: RowStatus, word: WaitMarker, now: number): number {
    if (last !== this.#hold.last) this.#hold = { last, seenAt: now };
    const first = basePollIntervalMs(now - this.#hold.seenAt);
    if (ahead !== undefined) return Math.min(Math.max(1, ahead) * first, Math.max(OTHERS_LONGEST_MS, 2 * first));
    if (wantedMs <= word.ttlMs) return first;
    return between(OTHERS_SHORTEST * first, (now - this.since) * SHARE, Math.max(OTHERS_LONGEST_MS, 2 * first));
  }
}

/** What is left of a word in that row. */
export function capMarkerForRow({ isShared }: RowStatus, word: WaitMarker): WaitMarker {
  if (isShared !== true) return word;
  return {
    ttlMs: Math.min(word.ttlMs, WRITER_MARKER.ttlMs),
    refreshBelowMs: Math.min(word.refreshBelowMs, WRITER_MARKER.refreshBelowMs),
  };
}

/** How often a key that has been held for so long is looked at by who has waited longest, in ms. */
export function basePollIntervalMs(heldMs: number): number {
  const longest = Math.max(LONGEST_MS, Math.min(heldMs * PATIENCE, MOST_PATIENT_MS));
  return between(SHORTEST_MS, heldMs * SHARE, longest);
}

function between(shortest: number, ms: number, longest: number): number {
  return Math.min(Math.max(ms, shortest), longest);
}
