/*
 * Lets a Locker's jobs outlast a loss of the backend's data. The keeper checks each job when the backend reports a new
 * server, and when the revision has changed (see `job-revision.ts`). A check learns of the job's pause, and stores again what
 * the backend has lost (see `restore-job.ts`).
 *
 * It also checks a job that this process does not run, but has paused or resumed, because no other process may know of that.
 */

import { onServerChange } from '../../backend/server-changes.js';
import { isOutage } from '../../contract/errors.js';
import type { LockerContext } from '../../lease/context.js';
import type { ClockTimer } from '../../time/clock.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import { JobFactsRepository } from './job-facts.repository.js';
import { readJobRevision } from './job-revision.js';
import type { JobRuntime } from './job-runtime.js';
import { restoreJob } from './restore-job.js';

/** A process learns of a pause at most this long after another process has set it. */
const POLL_INTERVAL_MS = 5_000;
/**
 * A paused job is also checked this often, because its resumption may have failed to change the revision. A job that this
 * process has only resumed is kept for as long, by when the processes that run it have learned of that.
 */
const RECHECK_INTERVAL_MS = 45_000;
/** Limits how many checks a tick can find ahead of it in the throttle. */
const CONCURRENCY = 32;
const LABEL = 'job check';

interface KeptJob {
  readonly facts: JobFactsRepository;
  /** Absent if this process has only paused or resumed the job. */
  readonly runtime?: JobRuntime;
  /** The monotonic time at which the job was added. */
  readonly keptSince: number;
}

export class JobKeeper {
  readonly #jobs = new Map<string, KeptJob>();
  /** The keys of the jobs that need a check. A job stays here while the backend fails. */
  readonly #unchecked = new Set<string>();
  #revision: string | undefined;
  #recheckAt = 0;
  #timer: ClockTimer | undefined;
  #stopListening: (() => void) | undefined;
  #isPolling = false;
  #hasNewServer = false;
  #isClosed = false;

  /** @param onPossibleLoss is called whenever all jobs are checked */
  constructor(
    private readonly context: LockerContext,
    private readonly onPossibleLoss: () => void,
  ) {}

  /** Keeps the job until it is stopped. */
  keepJob(runtime: JobRuntime): void {
    this.#add(runtime.key, { facts: runtime.facts, runtime, keptSince: this.context.clock.mono() });
  }

  /** Returns the facts of a job, with the pause that this process knows. */
  getFacts(key: string): JobFactsRepository {
    return this.#jobs.get(key)?.facts ?? new JobFactsRepository(this.context.client, key);
  }

  /** Keeps the pause of a job that this process has paused or resumed. */
  keepPause(key: string, facts: JobFactsRepository): void {
    const isRunning = this.#jobs.get(key)?.runtime?.stopSignal.aborted === false;
    if (!isRunning) this.#add(key, { facts, keptSince: this.context.clock.mono() });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#stopListening?.();
    this.#jobs.clear();
  }

  #add(key: string, job: KeptJob): void {
    const { backend } = this.context.client;
    if (this.#isClosed || !backend.marks) return;

    this.#jobs.set(key, job);
    this.#stopListening ??= onServerChange(backend, () => this.#onNewServer());
    if (!this.#timer) this.#schedulePoll(POLL_INTERVAL_MS);
  }

  #onNewServer(): void {
    this.#hasNewServer = true;
    this.#schedulePoll(0);
  }

  #schedulePoll(delayMs: number): void {
    if (this.#isPolling || this.#isClosed) return;

    this.#timer?.cancel();
    this.#timer = this.#jobs.size > 0 ? this.context.clock.setTimer(() => void this.#poll(), delayMs) : undefined;
  }

  async #poll(): Promise<void> {
    // In a cluster, the revision can be on a shard that has kept its data.
    if (this.#hasNewServer) this.#revision = undefined;
    this.#hasNewServer = false;
    this.#isPolling = true;

    try {
      this.#dropFinishedJobs();
      if (this.#jobs.size === 0) return;

      await this.#findJobsToCheck();
      await mapConcurrently([...this.#unchecked], CONCURRENCY, (key) => this.#check(key));
    } catch (error) {
      this.#report(LABEL, error);
    } finally {
      this.#isPolling = false;
      this.#scheduleNextPoll();
    }
  }

  #scheduleNextPoll(): void {
    this.#schedulePoll(this.#hasNewServer ? 0 : POLL_INTERVAL_MS);
  }

  #dropFinishedJobs(): void {
    const now = this.context.clock.mono();

    for (const [key, { runtime, facts, keptSince }] of this.#jobs) {
      const isNeeded = runtime ? !runtime.stopSignal.aborted : facts.isPaused || now - keptSince < RECHECK_INTERVAL_MS;
      if (!isNeeded) this.#jobs.delete(key);
    }
  }

  async #findJobsToCheck(): Promise<void> {
    const { client, clock } = this.context;
    const revision = await readJobRevision(client);
    const isRecheckDue = clock.mono() >= this.#recheckAt;

    for (const [key, { facts }] of this.#jobs) {
      if (revision !== this.#revision || (isRecheckDue && facts.isPaused)) this.#unchecked.add(key);
    }

    if (revision !== this.#revision) this.onPossibleLoss();
    this.#revision = revision;
    if (isRecheckDue) this.#recheckAt = clock.mono() + RECHECK_INTERVAL_MS;
  }

  async #check(key: string): Promise<void> {
    const { runtime, facts } = this.#jobs.get(key) ?? {};

    try {
      await (runtime ? restoreThrottled(runtime) : facts?.refresh());
    } catch (error) {
      if (!runtime?.stopSignal.aborted) this.#report(runtime?.label ?? LABEL, error);
      if (isOutage(error)) return;
    }

    this.#unchecked.delete(key);
  }

  #report(label: string, error: unknown): void {
    if (!this.#isClosed) this.context.telemetry.backgroundError(label, error);
  }
}

/** A check counts as a start, so that many jobs do not occupy the backend. */
function restoreThrottled(job: JobRuntime): Promise<void> {
  return job.throttles.starts.run(() => restoreJob(job), { signal: job.stopSignal });
}
