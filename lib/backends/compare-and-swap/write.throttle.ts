import { randomUUID } from 'node:crypto';
import { systemClock } from '../../core/util/clock.js';
import { ExpiringMap } from '../../core/util/expiring-map.js';
import { sleep } from '../../core/util/retry.js';
import type { AdapterClient } from './adapter.client.js';

/** This process's recent writes to the lock record of one key. */
interface Activity {
  writes: number;
  /** The version of the wait marker that this process last wrote, or paused for. */
  markerVersion?: string | undefined;
}

const MARKER_PATTERN = /^1:(\d{1,3})$/;
const MARKER_LIFETIME_MS = 1_000;
const MAX_PAUSE_MS = 200;
const WRITES_PER_CHECK = 16;
/** A key that is written less often than this leaves others enough time, so its writes are not counted. */
const ACTIVITY_TIMEOUT_MS = 1_000;

/**
 * Keeps a busy process from starving the others. A process that knows the current version needs one round trip per
 * write, while the others need two: a read and a swap. If it writes without a break, their swaps always fail, so they
 * can neither join the queue nor renew a shared hold.
 *
 * A process whose swaps keep failing therefore writes a wait marker: a separate record that asks for a pause. A process
 * that writes often reads that marker now and then, and pauses once for each new marker. Markers are only hints, and
 * safety does not depend on them.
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
    await sleep(Math.min(pauseMs, MAX_PAUSE_MS), { keepAlive: true });
  }

  /** Asks the other writers of the key to pause. A conflict is ignored, because another process has then just asked. */
  async requestPause(key: string, pauseMs: number): Promise<void> {
    const id = `wait:${key}`;
    const { record } = await this.client.read(id);
    if (record && !MARKER_PATTERN.test(record.text)) return;
    const version = (this.#touch(key).markerVersion = randomUUID());
    const text = `1:${String(Math.min(Math.ceil(pauseMs), MAX_PAUSE_MS))}`;
    await this.client.swap({ id, expectedVersion: record?.version, version, text, ttlMs: MARKER_LIFETIME_MS });
  }

  #touch(key: string): Activity {
    const activity = this.#activities.get(key) ?? { writes: 0 };
    this.#activities.set(key, activity, systemClock.mono() + ACTIVITY_TIMEOUT_MS);
    return activity;
  }
}
