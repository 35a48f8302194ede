/*
 * Scheduled jobs. Every process has its own timer and calls `ring()` for each tick (a time at which the schedule is
 * due). The processes coordinate through a lock and a job record in the backend. For each pending tick, a process:
 *
 * 1. reads the record, and skips the tick if it is settled (a run for it or for a newer tick has ended);
 * 2. waits until the tick is due on the backend's clock, acquires the lock, and reads the record again;
 * 3. records the start of a run for its newest due tick, which also covers all older ones;
 * 4. runs the callback, records the tick as settled, and releases the lock.
 *
 * Invariants:
 * - Every record write is a compare-and-set, so a holder that lost its lease cannot overwrite a newer attempt.
 * - A process keeps waiting until the tick is settled. If the running process dies or loses the lock, a waiter takes
 *   over. The callback can therefore run more than once for a tick, but a transaction that is fenced by the tick
 *   commits only once (see `tick-fence.ts`).
 * - A callback that throws while it holds the lock settles the tick as failed, and is not retried.
 * - A revoked run settles the tick as failed too. This happens immediately, because the callback may never return.
 * - After MAX_ATTEMPTS unfinished attempts, the tick is given up. A run that is interrupted by `stop()` does not count
 *   as an attempt.
 *
 * See also `forced-run.ts` and `schedule-change.ts`.
 */

import { randomUUID } from 'node:crypto';
import type { LockerContext } from '../../lease/context.js';
import { detached, findJoinableLease } from '../../lease/current-lease.js';
import { LockLostError, LockShutdownError, LockUsageError } from '../../contract/errors.js';
import type { HeldLease } from '../../lease/held-lease.js';
import { RetryLoop } from '../retry-loop.js';
import { forceRun, type RunNowOptions } from './forced-run.js';
import { type CallbackResult, runJobCallback } from './job-callback.js';
import type { JobDefinition, JobRuntime } from './job-runtime.js';
import { hasUnsettledRun, type JobRecord, type StartedRun } from './job-record.js';
import { type JobRecordSnapshot, JobRecordRepository } from './job-record.repository.js';
import { getNextField, type Schedule } from './schedule.js';
import { findMovedTick, findTickToCatchUp, getNextFieldOfRun, RecordCorrector } from './schedule-change.js';
import { reportUnrunTicks } from './unrun-ticks.js';
import { type JobWork, PendingTicks } from './pending-ticks.js';
import { warn } from '../../util/warn.js';

/** Timers can fire slightly early. */
const TIMER_TOLERANCE_MS = 50;
/** If the local clock is further ahead of the backend's clock than this, its ticks are dropped with a warning. */
const MAX_CLOCK_AHEAD_MS = 5_000;
/** Limits takeovers, so that a job that crashes its process cannot crash every process in turn. */
const MAX_ATTEMPTS = 3;

type TickRun = StartedRun & { readonly tick: number };

/**
 * A scheduled job that runs in one process for each tick of its schedule. Every process has its own instance, which
 * waits until the tick is settled (its run has ended). If the process that runs the job dies, another process takes
 * over.
 */
export class Job {
  readonly #stop = new AbortController();
  readonly #retryLoop: RetryLoop;
  readonly #records: JobRecordRepository;
  readonly #runtime: JobRuntime;
  readonly #corrector: RecordCorrector;
  readonly #pendingTicks = new PendingTicks();
  #isProcessing = false;
  /** The time and the tick of the last `ring()` call. */
  #lastRing: { readonly at: number; readonly tick: number } | undefined;
  #runningLease: HeldLease | undefined;

  /** @internal Created by `Locker.job()`. */
  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    /** The full key, including the namespace. */
    readonly key: string,
    private readonly label: string,
    definition: JobDefinition,
    private readonly onRemoved: (job: Job) => void,
  ) {
    this.#retryLoop = new RetryLoop(context, label, this.#stop.signal);
    this.#records = new JobRecordRepository(context, key);
    const helpers = { records: this.#records, retryLoop: this.#retryLoop, stopSignal: this.#stop.signal };
    this.#runtime = { context, key, label, definition, ...helpers };
    this.#corrector = new RecordCorrector(this.#runtime);
  }

  /** The schedule that the job currently follows. */
  get schedule(): Schedule {
    return this.#runtime.definition.schedule;
  }

  /** Aborts when the job is stopped or its Locker shuts down. Use it to stop your timer. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** @internal Called by `Locker.job()`. */
  redefine(definition: JobDefinition): void {
    this.#runtime.definition = definition;
  }

  /**
   * Call this when your timer fires. Runs `work` for the tick that is now due, unless another process runs it or has
   * already run it.
   *
   * @returns a promise that resolves when any process has settled the tick, or when this process shuts down
   * @throws the error from `work`, if it ran in this process; LockLostError if the lease was lost and another process
   * also ran the tick; LockUsageError if the caller already holds the job's lock
   */
  async ring(work: JobWork): Promise<void> {
    this.#assertNotHeld();
    const at = this.context.clock.wall() + TIMER_TOLERANCE_MS;
    const tick = this.schedule.lastDue(at);
    if (tick === undefined) return;
    const passedOver = this.#findPassedOverTick(tick);
    this.#lastRing = { at, tick };
    const ticks = passedOver === undefined ? [tick] : [passedOver, tick];
    await Promise.all(ticks.map((each) => this.#enqueueTick(each, work)));
  }

  /**
   * An interval timer drifts later with each call, so it occasionally passes over a tick, which no other process may be
   * there to run. The timer's last call then came shortly before that tick. If the last call was on time instead, the
   * timer has been stopped in between, and the tick must not run.
   */
  #findPassedOverTick(tick: number): number | undefined {
    const last = this.#lastRing;
    const previous = last && this.schedule.lastDue(tick - 1);
    if (!last || previous === undefined || previous <= last.tick) return undefined;
    return previous - last.at < last.at - last.tick ? previous : undefined;
  }

  /**
   * Runs `work` in this process for the most recent tick, even if that tick is settled. If the job is running in any
   * process, waits until that run has ended. No other process takes over a forced run of a settled tick.
   *
   * @throws the error from `work`; LockBusyError, LockTimeoutError or LockAbortedError if `options` ended the wait;
   * LockLostError, LockBackendError or LockShutdownError; LockUsageError if the caller already holds the job's lock
   */
  async runNow(work: JobWork, options: RunNowOptions = {}): Promise<void> {
    this.#assertNotHeld();
    await detached(() => forceRun(this.#runtime, options, (lease, tick) => this.#runCallback(lease, tick, work)));
  }

  #assertNotHeld(): void {
    if (!findJoinableLease(this.locker, this.key)) return;
    const message =
      'A job was triggered by code that already holds its lock, so it would wait for itself. Call the job outside that lock.';
    throw new LockUsageError(message, { key: this.key, backend: this.context.backend.name });
  }

  /**
   * Call this at startup. Runs `work` for the most recent tick if that tick is not settled and is at most `withinMs`
   * old. An unfinished run of that tick is taken over regardless of its age. The very first call creates the job
   * record, and ticks before that time never run. Also does the work of {@link syncSchedule}.
   *
   * @throws the same errors as {@link ring}; LockOptionsError if the backend does not support marks
   */
  async catchUp(withinMs: number, work: JobWork): Promise<void> {
    const calledAt = this.context.clock.wall();
    const snapshot = await this.#retryLoop.retry(() => this.#readOrCreateRecord(calledAt));
    if (!snapshot) return;
    const { record, now } = snapshot;
    const pending = this.#getTicksLostToSkew(now).map((tick) => this.#enqueueTick(tick, work));
    const movedTick = findMovedTick(snapshot, this.schedule, calledAt);
    const tick = findTickToCatchUp(snapshot, this.schedule, movedTick);
    const isUnsettled = tick !== undefined && tick > (record.settled ?? -Infinity);
    if (isUnsettled && (now - tick <= withinMs || record.run?.tick === tick))
      pending.push(this.#enqueueTick(tick, work));
    try {
      await Promise.all(pending);
    } finally {
      await this.#corrector.correct(snapshot, movedTick);
    }
  }

  /**
   * Call this after you have changed the schedule. Updates the job record, so that `jobStatus()` reports the next tick
   * of the new schedule.
   *
   * @throws LockOptionsError if the backend does not support marks
   */
  async syncSchedule(): Promise<void> {
    const calledAt = this.context.clock.wall();
    const snapshot = await this.#retryLoop.retry(() => this.#readOrCreateRecord(calledAt));
    if (snapshot) await this.#corrector.correct(snapshot, findMovedTick(snapshot, this.schedule, calledAt));
  }

  /**
   * Returns the ticks that are still in the future for the backend, but that the local timer has missed because the
   * local clock is ahead.
   */
  #getTicksLostToSkew(now: number): number[] {
    const ticks: number[] = [];
    const wall = Math.min(this.context.clock.wall(), now + MAX_CLOCK_AHEAD_MS);
    for (
      let tick = this.schedule.nextDue(now);
      tick !== undefined && tick <= wall;
      tick = this.schedule.nextDue(tick)
    ) {
      ticks.push(tick);
    }
    return ticks;
  }

  /**
   * Aborts the `lease.signal` of the current run and stops waiting for ticks. If that run has used its signal or
   * throws, it counts as not done.
   */
  stop(): void {
    const error = new LockShutdownError({ key: this.key, backend: this.context.backend.name });
    this.#stop.abort(error);
    this.#runningLease?.requestStop(error);
  }

  /** Stops the job and removes it from its Locker, so that its key can be used for a new job. The job record stays. */
  remove(): void {
    this.stop();
    this.onRemoved(this);
  }

  async #readOrCreateRecord(calledAt: number): Promise<JobRecordSnapshot> {
    const snapshot = await this.#records.read();
    if (snapshot.text !== undefined) return snapshot;
    // The backend may have taken a while to reply. A tick that has become due since the call must still run.
    const settled = Math.min(calledAt, snapshot.now);
    await this.#records.replace(undefined, { settled, ...getNextField(this.schedule, settled) });
    // Another process may have created the record first, and may already have started a run.
    return await this.#records.read();
  }

  #enqueueTick(tick: number, work: JobWork): Promise<void> {
    if (this.#stop.signal.aborted) return Promise.resolve();
    const settled = this.#pendingTicks.add(tick, work);
    // The job must not inherit the locks of the code that triggered it.
    if (!this.#isProcessing) void detached(() => this.#processPendingTicks());
    return settled;
  }

  async #processPendingTicks(): Promise<void> {
    this.#isProcessing = true;
    try {
      for (
        let tick = this.#pendingTicks.oldest;
        tick !== undefined && !this.#stop.signal.aborted;
        tick = this.#pendingTicks.oldest
      ) {
        await this.#advance(tick);
      }
    } catch (error) {
      if (!this.#stop.signal.aborted) this.#pendingTicks.rejectAll(error);
    } finally {
      // A shutdown is not an error, so any remaining ticks resolve.
      this.#pendingTicks.settle(Infinity);
      this.#isProcessing = false;
    }
  }

  /** Takes one step towards settling the tick. The caller repeats it while the tick is pending. */
  async #advance(tick: number): Promise<void> {
    const snapshot = await this.#retryLoop.retry(() => this.#records.read());
    if (!snapshot) return;
    const aheadMs = tick - snapshot.now;
    const { settled = -Infinity } = snapshot.record;
    if (tick <= settled) {
      // Several ticks can be pending after a long run.
      for (const skippedTick of this.#pendingTicks.upTo(settled)) this.#publishTick('skipped', skippedTick);
      this.#pendingTicks.settle(settled);
    } else if (aheadMs > MAX_CLOCK_AHEAD_MS) {
      this.#publishTick('early', tick);
      this.#warn(
        `was triggered ${String(Math.round(aheadMs / 1_000))} s early according to the backend's clock, so this process did not run it. Check this machine's clock.`,
      );
      this.#pendingTicks.settle(tick);
    } else if (aheadMs > 0) {
      await this.#retryLoop.pause(aheadMs);
    } else {
      const lease = await this.#retryLoop.acquire(this.#runtime.definition.candidacy);
      if (lease) await this.#runDueTick(lease);
    }
  }

  /**
   * Reads the record again under the lock, because the tick may have been settled, or a newer one may have become due,
   * during the wait.
   */
  async #runDueTick(lease: HeldLease): Promise<void> {
    try {
      const snapshot = await this.#retryLoop.retry(() => this.#records.read());
      const due = snapshot && this.#pendingTicks.newestDue(snapshot.now);
      if (due && due.tick > (snapshot.record.settled ?? -Infinity)) {
        const { run: unfinished } = snapshot.record;
        const attempt = (unfinished?.attempt ?? 0) + 1;
        if (!unfinished || attempt <= MAX_ATTEMPTS) {
          const run = { id: randomUUID(), tick: due.tick, since: snapshot.now, attempt };
          await this.#run(lease, snapshot, run, due.work);
          return;
        }
        // Gives up only the tick of the unfinished run. A newer tick starts again with its first attempt.
        await this.#giveUp(snapshot, { ...unfinished, tick: unfinished.tick ?? due.tick });
      }
      await lease.releaseUnused();
    } catch (error) {
      await lease.releaseUnused();
      throw error;
    }
  }

  async #run(lease: HeldLease, snapshot: JobRecordSnapshot, run: TickRun, work: JobWork): Promise<void> {
    const { tick, since } = run;
    const { record } = snapshot;
    const next = getNextFieldOfRun(record, this.schedule, tick);
    const startedText = await this.#retryLoop.retry(() =>
      this.#records.replace(snapshot.text, { ...record, run, ...next }),
    );
    if (startedText === undefined) {
      await lease.releaseUnused();
      return;
    }
    // The record to write if the run is interrupted. The process did not die, so the attempt is not counted.
    const interruptedRecord: JobRecord = { ...record, run: { ...run, attempt: run.attempt - 1 }, ...next };
    // During the write, `stop()` may have been called with no run to abort, or the lease may have expired.
    if (this.#isStopped() || !lease.isSafe) {
      await this.#records.replaceWithRetry(startedText, interruptedRecord, this.label);
      await lease.releaseUnused();
      return;
    }
    if (hasUnsettledRun(record)) this.#publishTick('takenOver', tick);
    reportUnrunTicks(record, tick, this.schedule, (what, newest, count) => this.#publishTick(what, newest, count));
    const startedAt = this.context.clock.mono();
    const { failure, revokedCallback } = await this.#runCallback(lease, tick, work);
    const isRevoked = revokedCallback !== undefined;
    // The callback probably failed because the lock was lost. The tick stays pending for the next holder, which may be
    // this process.
    if (failure && !isRevoked && lease.detectLoss()) {
      this.context.telemetry.backgroundError(this.label, failure.error);
      return;
    }
    const ended = since + Math.round(this.context.clock.mono() - startedAt);
    const outcome = failure ? 'failed' : 'done';
    const settledRecord: JobRecord = { settled: tick, last: { tick, since, ended, outcome }, ...next };
    // A callback that never read its signal cannot have seen the shutdown, so a normal return means that it completed.
    const isInterrupted = !isRevoked && this.#isStopped() && (failure !== undefined || lease.isSignalUsed);
    const isRecorded = await this.#records.replaceWithRetry(
      startedText,
      isInterrupted ? interruptedRecord : settledRecord,
      this.label,
    );
    const reason = lease.detectLoss() ?? 'taken';
    if (isInterrupted) {
      // Ignores `minHold`, so that another process can take over immediately.
      await lease.releaseUnused();
      return;
    }
    // A revoked run keeps the key until its callback has settled, or until the lease runs out.
    if (isRevoked) void revokedCallback.then(() => lease[Symbol.asyncDispose]());
    else await lease[Symbol.asyncDispose]();
    if (failure) this.#publishTick('failed', tick, 1, failure.error);
    const { key } = this;
    const lost = isRecorded ? undefined : new LockLostError(reason, { key, backend: lease.backend, completed: true });
    this.#pendingTicks.settle(tick, failure ?? (lost && { error: lost }));
  }

  async #runCallback(lease: HeldLease, tick: number, work: JobWork): Promise<CallbackResult> {
    this.#runningLease = lease;
    const result = await runJobCallback(this.locker, lease, tick, work);
    // A forced run that has lost its lease can end after a later run has started.
    if (this.#runningLease === lease) this.#runningLease = undefined;
    return result;
  }

  async #giveUp({ text, record, now }: JobRecordSnapshot, { tick, since }: TickRun): Promise<void> {
    const last = { tick, since, ended: now, outcome: 'givenUp' as const };
    const givenUpRecord: JobRecord = {
      settled: Math.max(tick, record.settled ?? tick),
      last,
      ...getNextField(this.schedule, tick),
    };
    if ((await this.#retryLoop.retry(() => this.#records.replace(text, givenUpRecord))) === undefined) return;
    const what = `was given up for this tick: in ${String(MAX_ATTEMPTS)} attempts, its process died or lost the lock. Check whether the job crashes the process, or blocks the event loop for longer than its \`lease\`.`;
    this.#publishTick('failed', tick, 1, new Error(`The job ${what}`));
    this.#warn(what);
    this.#pendingTicks.settle(tick);
  }

  #isStopped(): boolean {
    return this.#stop.signal.aborted;
  }

  #publishTick(
    what: Parameters<LockerContext['telemetry']['tick']>[1],
    tick: number,
    count = 1,
    error?: unknown,
  ): void {
    this.context.telemetry.tick(this.label, what, tick, count, error);
  }

  #warn(what: string): void {
    warn('JOB', `The job ${JSON.stringify(this.key)} ${what}`);
  }
}
