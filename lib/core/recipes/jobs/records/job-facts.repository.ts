import type { BackendClient } from '../../../backend/backend-client.js';
import { LockBackendError } from '../../../contract/errors.js';
import { getMaxRecordLength } from '../../../contract/marks.js';
import { getJobFactsKey } from '../../../contract/derived-key.js';
import { getActivePause, type JobFacts, parseJobFacts, serializeJobFacts } from './job-facts.js';
import { type PauseFacts, restorePause } from '../recovery/lost-pause.js';

/** The facts of a job as they were read from the backend. */
export interface JobFactsSnapshot {
  readonly facts: JobFacts;
  /** The stored text, or `undefined` if the job has no facts. */
  readonly text: string | undefined;
  /** The backend's time at the read, in ms since the Unix epoch. */
  readonly now: number;
}

/** Returns the new facts, or `undefined` to leave them as they are. It is called again after a conflict. */
export type FactsChange = (facts: JobFacts, now: number) => JobFacts | undefined;

/**
 * Reads and writes the facts of one job, such as its pause (see `job-facts.ts`). Every write is a compare-and-set. The
 * repository remembers the latest pause that it has read or written, and each update stores that pause again if the
 * backend has lost it.
 */
export class JobFactsRepository {
  readonly #markKey: string;
  #known: PauseFacts = {};

  /** @param key the job's full key */
  constructor(
    private readonly client: BackendClient,
    private readonly key: string,
  ) {
    this.#markKey = getJobFactsKey(key);
  }

  /** Whether the job was paused when this repository last read or wrote its facts. */
  get isPaused(): boolean {
    return getActivePause(this.#known) !== undefined;
  }

  /** @throws LockBackendError if the mark is invalid. It may have contained a pause, so the job must not run */
  async read(): Promise<JobFactsSnapshot> {
    const { text, now } = await this.client.readMark(this.#markKey);
    const facts = text === undefined ? {} : parseJobFacts(text);

    if (facts) {
      this.#remember(facts);
      return { facts, text, now };
    }

    const message = `The mark "${this.#markKey}" of this job is invalid, or comes from a newer release. Upgrade, or delete it from the backend, which can end a pause of the job.`;
    throw new LockBackendError(message, { key: this.key, outcome: 'not-applied' });
  }

  /**
   * Applies `change` to the current facts.
   *
   * @param known an earlier snapshot, which saves the read if the facts have not changed since
   * @returns the facts that `change` was last applied to, and the snapshot after the change
   */
  async update(change: FactsChange, known?: JobFactsSnapshot): Promise<JobFactsSnapshot & { previous: JobFacts }> {
    for (let snapshot = known ?? (await this.read()); ; snapshot = await this.read()) {
      const { now } = snapshot;
      const restored = restorePause(snapshot.facts, this.#known);
      const previous = restored ?? snapshot.facts;
      const facts = change(previous, now) ?? restored;
      if (!facts) return { ...snapshot, previous };

      const text = serializeJobFacts(facts, getMaxRecordLength(this.client.backend));
      if (!(await this.client.replaceMark(this.#markKey, snapshot.text, text))) continue;

      this.#remember(facts);
      return { facts, text, now, previous };
    }
  }

  /** Reads the facts, and stores a lost pause again. */
  refresh(): Promise<JobFactsSnapshot> {
    return this.update(() => undefined);
  }

  #remember(facts: JobFacts): void {
    const { pause, skippedUntil } = restorePause(facts, this.#known) ?? facts;
    this.#known = { pause, skippedUntil };
  }
}
