import { hasUnsettledRun, type JobRecord } from './job-record.js';
import { JobRecordRepository, type JobRecordSnapshot } from './job-record.repository.js';

/** How far a scheduled job has got, as far as this process has seen. */
export interface JobProgress {
  /** All ticks up to this time are settled. */
  readonly settled: number;
  readonly next: number | undefined;
  /** When the latest run that has ended began, or `-Infinity` if there is none. */
  readonly lastStart: number;
  /** The latest tick for which a scheduled run has started, or `-Infinity`. */
  readonly startedTick: number;
}

/**
 * The repository for the record of a scheduled job. It remembers the furthest progress that it has read or written, so
 * that `restore-job.ts` can store it again if the backend loses data.
 */
export class ProgressRepository extends JobRecordRepository {
  #progress: JobProgress | undefined;

  get progress(): JobProgress | undefined {
    return this.#progress;
  }

  override async read(): Promise<JobRecordSnapshot> {
    const snapshot = await super.read();
    this.#remember(snapshot.record);
    return snapshot;
  }

  override async replace(
    expected: string | undefined,
    record: JobRecord,
    keepMs?: number,
  ): Promise<string | undefined> {
    const text = await super.replace(expected, record, keepMs);
    if (text !== undefined) this.#remember(record);
    return text;
  }

  #remember(record: JobRecord): void {
    const { settled, next, last, run } = record;
    if (settled === undefined || settled < (this.#progress?.settled ?? -Infinity)) return;

    // A forced run is no attempt, and leaves no trace if it is interrupted.
    const tick = run && run.attempt > 0 && hasUnsettledRun(record) ? run.tick : undefined;
    const lastStart = findLatest(last?.since, this.#progress?.lastStart);
    this.#progress = { settled, next, lastStart, startedTick: findLatest(tick, this.#progress?.startedTick) };
  }
}

function findLatest(first = -Infinity, second = -Infinity): number {
  return Math.max(first, second);
}
