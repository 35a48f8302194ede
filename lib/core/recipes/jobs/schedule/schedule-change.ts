/*
 * A job record does not store the schedule, but its `next` field shows whether another schedule wrote it. A process
 * checks this when its timer starts or gets a new schedule, and then corrects the record:
 *
 * - `next` becomes the next tick of the new schedule, so that the job does not appear to be overdue.
 * - A tick that has only moved to a later time of the same day counts as settled, so that it is not caught up. If a
 *   daily job has run at 03:00 and is then changed to 04:00, today's 04:00 is such a "moved" tick.
 *
 * The record is corrected under the job's lock, because any write during a run would make that run's final
 * compare-and-set fail. In a rolling deployment, the old processes overwrite the correction with each run. The process
 * therefore keeps checking the record until the old schedule has not written to it for two of its periods.
 */

import { detached } from '../../../lease/lease-scope.js';
import { sleep } from '../../../time/retry.js';
import { hasUnsettledRun, type JobRecord } from '../records/job-record.js';
import type { JobRecordSnapshot } from '../records/job-record.repository.js';
import { type JobRuntime, retryThrottled } from '../job-runtime.js';
import type { StartSnapshot } from './catch-up.js';
import { getNextField, type Schedule } from './schedule.js';
import { isInOtherZone } from './zone-change.js';

const DAY_MS = 86_400_000;
const MIN_CHECK_INTERVAL_MS = 1_000;
/** Extends the checks for short periods, because an old process may pause or be slow to record its run. */
const GRACE_MS = 30_000;

/** Whether the record's next tick is not a tick of this schedule, or passes over one. */
function isFromOtherSchedule({ record: { next, settled }, now }: JobRecordSnapshot, schedule: Schedule): boolean {
  const upcoming = schedule.nextDue(Math.max(now, settled ?? now));
  if (next === undefined) return upcoming !== undefined;
  return schedule.lastDue(next) !== next || next > (upcoming ?? Infinity);
}

/**
 * Returns the latest tick up to `at` if it only exists because the schedule has changed, and the job has already run on
 * that day under the previous schedule.
 */
export function findMovedTick(snapshot: StartSnapshot, schedule: Schedule, at: number): number | undefined {
  // The previous run can belong to another day in its own zone.
  if (isInOtherZone(snapshot.facts, schedule)) return undefined;

  const { run, last, next } = snapshot.record;
  const previous = (run ?? last)?.tick;
  const tick = schedule.lastDue(Math.min(at, snapshot.now));
  if (tick === undefined || previous === undefined || next === undefined) return undefined;
  const getDay = (time: number): number => Math.floor((time + (schedule.offsetAt?.(time) ?? 0)) / DAY_MS);
  const isMoved = previous < tick && tick < next && getDay(previous) === getDay(tick);
  return isMoved && isFromOtherSchedule(snapshot, schedule) ? tick : undefined;
}

/** Returns the most recent tick, or the tick of an unfinished run that takes its place after a schedule change. */
export function findTickToCatchUp(
  { record: { run }, now }: JobRecordSnapshot,
  schedule: Schedule,
  movedTick: number | undefined,
): number | undefined {
  const latest = schedule.lastDue(now);
  if (latest === undefined) return undefined;
  // The run under the previous schedule stands for a moved tick, so only that run may need to be finished.
  return movedTick === latest ? run?.tick : Math.max(latest, run?.tick ?? latest);
}

/**
 * Returns the `next` field for a run. A takeover of another schedule's tick keeps that schedule's field, so that the
 * processes that start during the run can still detect the change.
 */
export function getNextFieldOfRun({ run, next }: JobRecord, schedule: Schedule, tick: number): Pick<JobRecord, 'next'> {
  const isOtherTick = run?.tick === tick && schedule.lastDue(tick) !== tick;
  return isOtherTick && next !== undefined ? { next } : getNextField(schedule, tick);
}

/** Corrects the record of one job after its schedule has changed. */
export class RecordCorrector {
  /** Ends the current series of checks, when a newer series replaces it or the job stops. */
  #stopWatch: AbortController | undefined;

  constructor(private readonly job: JobRuntime) {
    job.stopSignal.addEventListener('abort', () => this.#stopWatch?.abort());
  }

  /** Does nothing if the snapshot fits the job's schedule. */
  async correct(snapshot: JobRecordSnapshot, movedTick: number | undefined): Promise<void> {
    const { context, label, definition } = this.job;
    if (!isFromOtherSchedule(snapshot, definition.schedule)) return;
    await detached(() => this.#rewrite(movedTick));
    detached(() => this.#watch(snapshot)).catch((error: unknown) => context.telemetry.backgroundError(label, error));
  }

  async #rewrite(movedTick?: number): Promise<void> {
    const { records, retryLoop } = this.job;
    const lease = await retryLoop.acquire(this.job.definition.candidacy);
    if (!lease) return;

    const rewrite = async (): Promise<void> => {
      const snapshot = await records.read();
      const { schedule } = this.job.definition;
      const { settled = -Infinity, run, last } = snapshot.record;
      const newSettled = hasUnsettledRun(snapshot.record) ? settled : Math.max(settled, movedTick ?? settled);
      if (!lease.isSafe || (newSettled === settled && !isFromOtherSchedule(snapshot, schedule))) return;
      await records.replace(snapshot.text, {
        ...(Number.isFinite(newSettled) && { settled: newSettled }),
        ...(run && { run }),
        ...(last && { last }),
        ...getNextField(schedule, Math.max(snapshot.now, settled)),
      });
    };

    try {
      await retryThrottled(this.job, rewrite, { holdsLock: true });
    } finally {
      await lease.releaseUnused();
    }
  }

  /**
   * Corrects the record again whenever a process with the old schedule has overwritten it.
   *
   * @param outdated the most recent snapshot that the other schedule wrote
   */
  async #watch(outdated: JobRecordSnapshot): Promise<void> {
    const { context, records, stopSignal } = this.job;
    if (stopSignal.aborted) return;
    this.#stopWatch?.abort();
    const { signal } = (this.#stopWatch = new AbortController());

    for (let { now } = outdated; ;) {
      const { next, run, settled } = outdated.record;
      const previous = run?.tick ?? settled;
      if (next === undefined || previous === undefined) return;
      const periodMs = next - previous;
      if (now > Math.max(next, outdated.now) + 2 * periodMs + GRACE_MS) return;
      await sleep(Math.max(periodMs / 2, MIN_CHECK_INTERVAL_MS), { signal, clock: context.clock });
      const snapshot = signal.aborted ? undefined : await retryThrottled(this.job, () => records.read());
      if (!snapshot) return;
      now = snapshot.now;
      if (!isFromOtherSchedule(snapshot, this.job.definition.schedule)) continue;
      outdated = snapshot;
      await this.#rewrite();
    }
  }
}
