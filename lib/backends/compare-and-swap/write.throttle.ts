import { randomUUID } from 'node:crypto';
import { systemClock } from '../../core/time/clock.js';
import { ExpiringMap } from '../../core/time/expiring-map.js';
import { sleep } from '../../core/time/retry.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import type { AdapterClient } from './adapter.client.js';

/**
 * An urgent write of another process, for which this process delays its own: a renewal that is due, or a release and
 * the grant that follows it.
 *
 * A contended renewal takes three round trips, and two more for each further conflict. Waiters make way for a renewal
 * in the last 70 % of a lease, for at most 7 s.
 */
export type Rival = 'renewal' | 'handoff';

/** This process's recent writes to the lock record of one key. */
interface Activity {
  writes: number;
  /** The version of the wait marker that this process last wrote, or paused for. */
  markerVersion?: string | undefined;
}

/** The text of a wait marker: the format version, and the requested pause in ms. */
const MARKER_PATTERN = /^1:(\d{1,3})$/;
const MARKER_LIFETIME_MS = 1_000;
/** The longest pause that a process requests: this many ms or round trips, whichever is longer. */
const MAX_PAUSE = { ms: 200, roundTrips: 4 };
/** The largest number that a marker can contain. */
const MAX_MARKER_MS = 999;
/** After a conflict, a rival needs a read and a swap. The yielding swap takes one more round trip, so it arrives later. */
const QUIET_ROUND_TRIPS = 2;
const WRITES_PER_CHECK = 16;
/** A key that is written less often than this leaves others enough time, so its writes are not counted. */
const ACTIVITY_TIMEOUT_MS = 1_000;

/**
 * Keeps a busy process from starving the others. A swap (a compare-and-swap) needs the current version of the key's
 * record. The process that wrote last knows that version, and needs one round trip per write, while the others need
 * two: a read and a swap. If that process writes without a break, their swaps always fail, so they can neither join the
 * queue nor renew a shared hold.
 *
 * A process whose swaps keep failing therefore writes a wait marker: a separate record that asks for a pause. A process
 * that writes often reads that marker now and then, and pauses once for each new marker. Markers are only hints, and
 * safety does not depend on them.
 *
 * A crowd of waiters starves a holder in a similar way, because a record takes only about one write per round trip,
 * however many processes try. Writes that can wait therefore leave a gap after the previous write, which the holder's
 * retry uses.
 */
export class WriteThrottle {
  readonly #activities = new ExpiringMap<Activity>();

  constructor(private readonly client: AdapterClient) {}

  countWrite(key: string): void {
    this.#touch(key).writes++;
  }

  /** Whether this process must call `pauseIfRequested` before its next update of the key. */
  isCheckDue(key: string): boolean {
    return (this.#activities.get(key)?.writes ?? 0) >= WRITES_PER_CHECK;
  }

  async pauseIfRequested(key: string): Promise<void> {
    const activity = this.#touch(key);
    activity.writes = 0;
    const { record, now } = await this.client.read(`wait:${key}`);
    if (!record || record.version === activity.markerVersion || now - record.writtenAt > MARKER_LIFETIME_MS) return;
    activity.markerVersion = record.version;
    const pauseMs = Number(MARKER_PATTERN.exec(record.text)?.[1] ?? 0);
    await sleep(pauseMs, { keepAlive: true });
  }

  /**
   * Delays a swap until the record has been unchanged for long enough that a rival, which lost to the last write, has
   * tried again. A holder on a slower connection than this process needs longer, and asks for that with a marker.
   */
  async yieldTo(rival: Rival, key: string, recordAgeMs: number): Promise<void> {
    const { roundTripMs, timeoutMs } = this.client;
    // The measured round trip may include a pause of this process.
    const quietMs =
      Math.min(QUIET_ROUND_TRIPS * roundTripMs, TIMEOUT_SHARES.compareAndSwapYield * timeoutMs) * (1 + Math.random());
    const delayMs = quietMs - Math.max(0, recordAgeMs);
    await Promise.all([
      delayMs >= 1 ? sleep(delayMs, { keepAlive: true }) : undefined,
      rival === 'renewal' ? this.pauseIfRequested(key) : undefined,
    ]);
  }

  /** Asks the other writers of the key to pause. A conflict is ignored, because another process has then just asked. */
  async requestPause(key: string, pauseMs: number): Promise<void> {
    const id = `wait:${key}`;
    const { record } = await this.client.read(id);
    if (record && !MARKER_PATTERN.test(record.text)) return;
    const version = (this.#touch(key).markerVersion = randomUUID());
    const maxPauseMs = Math.max(MAX_PAUSE.ms, MAX_PAUSE.roundTrips * this.client.roundTripMs);
    const text = `1:${String(Math.ceil(Math.min(pauseMs, maxPauseMs, MAX_MARKER_MS)))}`;
    await this.client.swap({ id, expectedVersion: record?.version, version, text, ttlMs: MARKER_LIFETIME_MS });
  }

  #touch(key: string): Activity {
    const activity = this.#activities.get(key) ?? { writes: 0 };
    this.#activities.set(key, activity, systemClock.mono() + ACTIVITY_TIMEOUT_MS);
    return activity;
  }
}
