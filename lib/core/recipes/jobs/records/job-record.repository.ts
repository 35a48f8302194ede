import type { RequestLimiter } from '../../../backend/request-limiter.js';
import { warnAboutReservedSuffix } from '../../../diagnostics/reserved-suffix.js';
import type { LockerContext } from '../../../lease/context.js';
import { type JobRecord, parseJobRecord, serializeJobRecord } from './job-record.js';
import { runOrBypass } from '../job-throttle.js';

/** A job record as it was read from the backend. */
export interface JobRecordSnapshot {
  readonly record: JobRecord;
  /** The stored text, used as the expected value of the next write. `undefined` if there is no record. */
  readonly text: string | undefined;
  /** The backend's time at the read, in ms since the Unix epoch. */
  readonly now: number;
}

/** Returns the new record, or `undefined` to leave the record as it is. It is called again after a conflict. */
type RecordChange = (record: JobRecord) => JobRecord | undefined;

/** The record that a {@link RecordChange} was last applied to, and whether its result was written. */
interface UpdateResult {
  readonly previous: JobRecord;
  readonly isChanged: boolean;
}

export interface RetryOptions {
  /** The label under which a failed attempt is reported. */
  readonly label: string;
  readonly keepMs?: number | undefined;
  readonly throttle?: RequestLimiter | undefined;
  /** Lifts the throttle, because a shutdown has little time to record the ends of runs. */
  readonly stopSignal?: AbortSignal | undefined;
}

/** Reads and writes the job record of one key, which is stored as a mark. Every write is a compare-and-set. */
export class JobRecordRepository {
  constructor(
    private readonly context: LockerContext,
    readonly key: string,
  ) {
    // The record is read before the lock is acquired, and that read fails if it finds a claim.
    warnAboutReservedSuffix(key);
  }

  async read(): Promise<JobRecordSnapshot> {
    const { text, now } = await this.context.client.readMark(this.key);
    return { record: parseJobRecord(this.key, text), text, now };
  }

  /** @returns the new text, or `undefined` if the stored text no longer equals `expected` */
  async replace(expected: string | undefined, record: JobRecord, keepMs?: number): Promise<string | undefined> {
    const text = serializeJobRecord(record);
    return (await this.context.client.replaceMark(this.key, expected, text, keepMs)) ? text : undefined;
  }

  /**
   * Like {@link replace}, but retries until the backend replies. The outcome of a run must be recorded even if its
   * lease has ended.
   *
   * @returns `false` if the record has changed, because another attempt has started
   * @throws LockBackendError or LockShutdownError if the Locker closes before the backend replies
   */
  async replaceWithRetry(expected: string, record: JobRecord, options: RetryOptions): Promise<boolean> {
    return (await this.#retry(() => this.replace(expected, record, options.keepMs), options)) !== undefined;
  }

  /** Applies `change` to the current record. */
  async update(change: RecordChange, keepMs?: number): Promise<UpdateResult> {
    for (;;) {
      const { record: previous, text } = await this.read();
      const record = change(previous);
      if (!record) return { previous, isChanged: false };
      if ((await this.replace(text, record, keepMs)) !== undefined) return { previous, isChanged: true };
    }
  }

  /** Like {@link update}, with the retries of {@link replaceWithRetry}. */
  updateWithRetry(change: RecordChange, options: RetryOptions): Promise<UpdateResult> {
    return this.#retry(() => this.update(change, options.keepMs), options);
  }

  async #retry<T>(send: () => Promise<T>, { label, throttle, stopSignal }: RetryOptions): Promise<T> {
    const { background } = this.context.client;
    const attempt = throttle ? () => runOrBypass(throttle, send, stopSignal) : send;
    const report = (error: unknown): void => this.context.telemetry.backgroundError(label, error);
    return await background.track(background.retryUntilClosed(attempt, report));
  }
}
