import type { JobRecord } from './job-record.js';
import { JobRecordRepository, type JobRecordSnapshot } from './job-record.repository.js';

/** How far a scheduled job has got, as far as this process has seen. */
export interface JobProgress {
  /** All ticks up to this time are settled. */
  readonly settled: number;
  readonly next: number | undefined;
  /** When the latest run that has ended began, or `undefined` if there is none. */
  readonly lastStart: number | undefined;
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

  #remember({ settled, next, last }: JobRecord): void {
    if (settled === undefined || settled < (this.#progress?.settled ?? -Infinity)) return;
    this.#progress = { settled, next, lastStart: last?.since ?? this.#progress?.lastStart };
  }
}
