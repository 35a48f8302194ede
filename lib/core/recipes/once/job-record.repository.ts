import type { LockerContext } from '../../lease/context.js';
import { type JobRecord, parseJobRecord, serializeJobRecord } from './job-record.js';

/** A mark as it stood in the store. */
export interface JobRecordSnapshot {
  readonly record: JobRecord;
  readonly text: string | undefined;
  /** The store's clock, in ms since 1970. */
  readonly now: number;
}

/** Where the mark of one key stands. Whoever changes it says what he has found there. */
export class JobRecordRepository {
  constructor(
    private readonly context: LockerContext,
    readonly key: string,
  ) {}

  async read(): Promise<JobRecordSnapshot> {
    const { text, now } = await this.context.client.readMark(this.key);
    return { record: parseJobRecord(this.key, text), text, now };
  }

  /** @returns the new text; `undefined`: somebody else has changed the mark */
  async replace(found: string | undefined, mark: JobRecord, keepMs?: number): Promise<string | undefined> {
    const text = serializeJobRecord(mark);
    return (await this.context.client.replaceMark(this.key, found, text, keepMs)) ? text : undefined;
  }

  /**
   * Puts it there whatever the store says meanwhile: a lease may end, but what was done must be known.
   *
   * @returns `false`: somebody else has begun since
   * @throws LockBackendError, LockShutdownError when the store is closed before it has answered
   */
  async replaceWithRetry(found: string, mark: JobRecord, label: string, keepMs?: number): Promise<boolean> {
    const { background } = this.context.client;
    const attempt = async (): Promise<boolean> => (await this.replace(found, mark, keepMs)) !== undefined;
    const report = (error: unknown): void => this.context.telemetry.backgroundError(label, error);
    return await background.track(background.retryUntilClosed(attempt, report));
  }
}
