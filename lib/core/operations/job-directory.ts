import type { BackendClient } from '../backend/backend-client.js';
import { isLockError } from '../contract/errors.js';
import { JobFactsRepository } from '../recipes/once/job-facts.repository.js';
import { parseJobRecord } from '../recipes/once/job-record.js';
import { toJobStatus } from '../recipes/once/job.status.js';
import type { Clock, ClockTimer } from '../time/clock.js';
import { mapConcurrently } from '../util/map-concurrently.js';
import { READ_CONCURRENCY } from './heartbeat/heartbeat-slots.js';
import { type CatalogueEntry, JobCatalogue } from './job-catalogue.js';
import type { JobInfo } from './lock-info.js';

/** A job that keeps running is registered again after this time, in case the backend has lost the catalogue. */
const REGISTRATION_TTL_MS = 10 * 60_000;
const RETRY_DELAY_MS = 60_000;

/** Registers this Locker's jobs in the catalogue, in the background, and implements `jobs()` and `forgetJob()`. */
export class JobDirectory {
  readonly #catalogue: JobCatalogue;
  /** The jobs that are waiting to be written to the catalogue. */
  readonly #pending = new Map<string, CatalogueEntry>();
  #registered = { keys: new Set<string>(), until: -Infinity };
  /** Set from the time that a write is scheduled until it has ended. */
  #timer: ClockTimer | undefined;
  #isClosed = false;

  constructor(
    private readonly client: BackendClient,
    private readonly clock: Clock,
    private readonly onFailure: (error: unknown) => void,
  ) {
    this.#catalogue = new JobCatalogue(client);
  }

  register(entry: CatalogueEntry): void {
    const now = this.clock.mono();
    if (now > this.#registered.until) this.#registered = { keys: new Set(), until: now + REGISTRATION_TTL_MS };
    if (!this.client.backend.marks || this.#registered.keys.has(entry.key)) return;
    this.#registered.keys.add(entry.key);
    this.#pending.set(entry.key, entry);
    // The jobs of an application register together, and are written together.
    if (!this.#timer) this.#scheduleWrite(0);
  }

  async list(prefix: string): Promise<JobInfo[]> {
    const all = [...this.#pending.values(), ...(await this.#catalogue.read())];
    const entries = new Map(all.filter(({ key }) => key.startsWith(prefix)).map((entry) => [entry.key, entry]));
    const sorted = [...entries.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
    return await mapConcurrently(sorted, READ_CONCURRENCY, (entry) => this.#describe(entry));
  }

  async forget(key: string): Promise<boolean> {
    this.#registered.keys.delete(key);
    const wasPending = this.#pending.delete(key);
    return (await this.#catalogue.remove(key)) || wasPending;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #scheduleWrite(delayMs: number): void {
    if (!this.#isClosed) this.#timer = this.clock.setTimer(() => void this.#writePending(), delayMs);
  }

  async #writePending(): Promise<void> {
    const entries = [...this.#pending.values()];

    try {
      await this.client.background.track(this.#catalogue.add(entries));
      for (const { key } of entries) this.#pending.delete(key);
      this.#timer = undefined;
      if (this.#pending.size > 0) this.#scheduleWrite(0);
    } catch (error) {
      if (!this.#isClosed) this.onFailure(error);
      this.#scheduleWrite(RETRY_DELAY_MS);
    }
  }

  async #describe({ key, method }: CatalogueEntry): Promise<JobInfo> {
    const { text, now } = await this.client.readMark(key);

    try {
      const record = parseJobRecord(key, text);
      const { facts } = await new JobFactsRepository(this.client, key).read();
      return { key, method, ...toJobStatus({ record, text, now }, facts), error: undefined };
    } catch (error) {
      // One invalid record must not hide the other jobs.
      if (!isLockError(error)) throw error;
      return { key, method, ...toJobStatus({ record: {}, text, now }, {}), error: error.message };
    }
  }
}
