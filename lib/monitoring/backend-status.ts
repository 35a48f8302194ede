import { getProbe, type LockerProbe } from '../core/locker-probe.js';
import type { Locker } from '../core/locker.js';
import type { JobStatus } from '../core/recipes/jobs/records/job.status.js';
import { readJobStatus } from '../core/recipes/jobs/records/read-job-status.js';
import { mapConcurrently } from '../core/util/map-concurrently.js';
import { withTimeout } from '../core/time/watchdog.js';

/** The minimum time between the starts of two refreshes. */
const REFRESH_INTERVAL_MS = 10_000;
/** How long callers wait for a refresh. After that they use the previous values, and the refresh continues. */
const MAX_WAIT_MS = 500;
/** If a process has more jobs, each refresh reads those whose last reading is oldest. */
const MAX_READS_PER_REFRESH = 100;
const READ_CONCURRENCY = 4;

/**
 * The values that need a request to the backend: whether it responds, and the status of this process's jobs. They are
 * read on demand and cached, so that frequent scrapes and health checks add a fixed load at most.
 */
export class BackendStatus {
  /** `undefined` until the first ping has ended. */
  isUp: boolean | undefined;
  readonly #probe: LockerProbe;
  /** The last reading of each job, by its full key. `status` is `undefined` if the job could never be read. */
  #readings = new Map<string, { readonly status: JobStatus | undefined; readonly at: number }>();
  #startedAt = -Infinity;
  #refreshing: Promise<void> | undefined;

  constructor(readonly locker: Locker) {
    this.#probe = getProbe(locker);
  }

  /** The jobs of this process that have been read at least once. */
  get jobs(): (JobStatus & { readonly label: string })[] {
    return this.#probe.recipes.listJobs().flatMap(({ key, label }) => {
      const status = this.#readings.get(key)?.status;
      return status ? [{ ...status, label }] : [];
    });
  }

  /** Updates the values if they are old. Never rejects, and waits for the backend for a limited time only. */
  async refresh(): Promise<void> {
    const now = this.#probe.context.clock.mono();

    if (!this.#refreshing && !this.locker.isClosed && now - this.#startedAt >= REFRESH_INTERVAL_MS) {
      this.#startedAt = now;
      const reading = this.#read().finally(() => (this.#refreshing = undefined));
      this.#refreshing = withTimeout(reading, MAX_WAIT_MS);
    }

    await this.#refreshing;
  }

  async #read(): Promise<void> {
    this.isUp = await this.locker.ping().then(
      () => true,
      () => false,
    );
    if (!this.isUp || !this.locker.backend.marks) return;
    const neverRead = { status: undefined, at: -Number.MAX_VALUE };
    const jobs = this.#probe.recipes
      .listJobs()
      .map((job) => ({ ...job, last: this.#readings.get(job.key) ?? neverRead }));
    // This also drops the readings of jobs that were removed.
    this.#readings = new Map(jobs.map(({ key, last }) => [key, last]));
    const due = jobs.sort((a, b) => a.last.at - b.last.at).slice(0, MAX_READS_PER_REFRESH);
    await mapConcurrently(due, READ_CONCURRENCY, async ({ key, label, last }) => {
      const status = (await this.#readStatus(key, label)) ?? last.status;
      this.#readings.set(key, { status, at: this.#startedAt });
    });
  }

  async #readStatus(key: string, label: string): Promise<JobStatus | undefined> {
    const { context } = this.#probe;
    if (this.locker.isClosed) return undefined;

    try {
      return await readJobStatus(context, key);
    } catch (error) {
      context.telemetry.backgroundError(label, error);
      return undefined;
    }
  }
}
