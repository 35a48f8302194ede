import { randomUUID } from 'node:crypto';
import type { LockerContext } from '../../lease/context.js';
import { detached, findJoinableLease, runWithLeases } from '../../lease/current-lease.js';
import { LockLostError, LockShutdownError, LockUsageError } from '../../contract/errors.js';
import type { HeldLease } from '../../lease/held-lease.js';
import { type Candidacy, RetryLoop } from '../retry-loop.js';
import { setTick } from './current-tick.js';
import type { JobRecord, StartedRun } from './job-record.js';
import { type JobRecordSnapshot, JobRecordRepository } from './job-record.repository.js';
import type { Schedule } from './schedule.js';
import { reportUnrunTicks } from './unrun-ticks.js';
import { type JobWork, PendingTicks } from './pending-ticks.js';
import { warn } from '../../util/warn.js';

/** Timers may ring a little early. */
const EARLY_TIMER_MS = 50;
/** Whose clock is further ahead than that is no judge of what is due. */
const MOST_AHEAD_MS = 5_000;
/** So many processes may die of a job before it is given up: it must not take all of them along. */
const MOST_ATTEMPTS = 3;

type TickRun = StartedRun & { readonly tick: number };

/**
 * A job that is done once for each tick of its schedule, by whichever process. Every process has one, which stays until the tick is
 * settled: if the process that runs the job dies, another one runs it.
 */
export class Job {
  readonly #stop = new AbortController();
  readonly #wait: RetryLoop;
  readonly #register: JobRecordRepository;
  readonly #wishes = new PendingTicks();
  #isAttending = false;
  /** The tick of the last ring. */
  #rungFor = Infinity;
  #running: HeldLease | undefined;

  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    /** In the store. */
    readonly key: string,
    /** In telemetry. */
    private readonly label: string,
    private readonly schedule: Schedule,
    private readonly candidacy: Candidacy,
  ) {
    this.#wait = new RetryLoop(context, label, this.#stop.signal);
    this.#register = new JobRecordRepository(context, key);
  }

  /**
   * A timer has rung: does the work for the tick that it was set for, unless that is settled.
   *
   * @returns when the tick is settled, by whichever process, or this one shuts down
   * @throws what the work throws, if it was done here; LockLostError when another process has done it, too, because the lease was
   *   lost; LockUsageError inside of the work itself
   */
  async ring(work: JobWork): Promise<void> {
    if (findJoinableLease(this.locker, this.key)) {
      const message = 'This work holds its own key already, and would wait for itself. Call the job outside of it.';
      throw new LockUsageError(message, { key: this.key, backend: this.context.backend.name });
    }
    const tick = this.schedule.lastDue(this.context.clock.wall() + EARLY_TIMER_MS);
    if (tick === undefined) return;
    const before = this.schedule.lastDue(tick - 1);
    const isLeftOut = before !== undefined && before > this.#rungFor;
    this.#rungFor = tick;
    // Each ring of an interval is a little late. So the timer passes over a tick now and then, which nobody else may be there for.
    const leftOut = isLeftOut ? this.#wish(before, work) : undefined;
    await Promise.all([leftOut, this.#wish(tick, work)]);
  }

  /**
   * At the start of a process: does the work for the newest tick if nobody has done it, and it is not older than `withinMs`. A run
   * that was begun for it is always taken over. The first process of all notes from when on ticks count.
   *
   * @throws as {@link ring} does; LockOptionsError when the store cannot keep marks
   */
  async catchUp(withinMs: number, work: JobWork): Promise<void> {
    const found = await this.#wait.retry(() => this.#lookAtStart());
    if (!found) return;
    const { record: mark, now } = found;
    const wishes = this.#passedOver(now).map((tick) => this.#wish(tick, work));
    const tick = this.schedule.lastDue(now);
    const isOpen = tick !== undefined && tick > (mark.settled ?? -Infinity);
    if (isOpen && (now - tick <= withinMs || mark.run?.tick === tick)) wishes.push(this.#wish(tick, work));
    await Promise.all(wishes);
  }

  /** Ticks that are not due yet, and for which no timer of this process will ring any more: its clock is ahead. */
  #passedOver(now: number): number[] {
    const ticks: number[] = [];
    const wall = Math.min(this.context.clock.wall(), now + MOST_AHEAD_MS);
    for (
      let tick = this.schedule.nextDue(now);
      tick !== undefined && tick <= wall;
      tick = this.schedule.nextDue(tick)
    ) {
      ticks.push(tick);
    }
    return ticks;
  }

  /** Tells a run to end, and waits for no tick any more. A run that was told counts as not done. */
  stop(): void {
    const error = new LockShutdownError({ key: this.key, backend: this.context.backend.name });
    this.#stop.abort(error);
    this.#running?.requestStop(error);
  }

  async #lookAtStart(): Promise<JobRecordSnapshot> {
    const found = await this.#register.read();
    if (found.text !== undefined) return found;
    await this.#register.replace(undefined, { settled: found.now, ...this.#nextAfter(found.now) });
    // Another process may have been quicker, and have begun a run.
    return await this.#register.read();
  }

  #wish(tick: number, work: JobWork): Promise<void> {
    if (this.#stop.signal.aborted) return Promise.resolve();
    const settled = this.#wishes.add(tick, work);
    // It is no part of the work that happened to ask for it.
    if (!this.#isAttending) void detached(() => this.#attend());
    return settled;
  }

  async #attend(): Promise<void> {
    this.#isAttending = true;
    try {
      for (
        let tick = this.#wishes.oldest;
        tick !== undefined && !this.#stop.signal.aborted;
        tick = this.#wishes.oldest
      ) {
        await this.#settle(tick);
      }
    } catch (error) {
      if (!this.#stop.signal.aborted) this.#wishes.rejectAll(error);
    } finally {
      // The end of the application is no error.
      this.#wishes.settle(Infinity);
      this.#isAttending = false;
    }
  }

  /** One step towards it. */
  async #settle(tick: number): Promise<void> {
    const found = await this.#wait.retry(() => this.#register.read());
    if (!found) return;
    const aheadMs = tick - found.now;
    const { settled = -Infinity } = found.record;
    if (tick <= settled) {
      // After a long run there are many.
      for (const known of this.#wishes.upTo(settled)) this.#tell('skipped', known);
      this.#wishes.settle(settled);
    } else if (aheadMs > MOST_AHEAD_MS) {
      this.#tell('early', tick);
      this.#warn(`was asked for ${String(Math.round(aheadMs / 1_000))} s early: the clock of this machine is wrong.`);
      this.#wishes.settle(tick);
    } else if (aheadMs > 0) {
      await this.#wait.pause(aheadMs);
    } else {
      const lease = await this.#wait.acquire(this.candidacy);
      if (lease) await this.#hold(lease);
    }
  }

  /** It has the key: what it came for may be settled meanwhile, or a newer tick of its timers may be due. */
  async #hold(lease: HeldLease): Promise<void> {
    try {
      const found = await this.#wait.retry(() => this.#register.read());
      const due = found && this.#wishes.newestDue(found.now);
      if (due && due.tick > (found.record.settled ?? -Infinity)) {
        const { run: before } = found.record;
        const attempt = (before?.attempt ?? 0) + 1;
        if (!before || attempt <= MOST_ATTEMPTS) {
          const run = { id: randomUUID(), tick: due.tick, since: found.now, attempt };
          await this.#run(lease, found, run, due.work);
          return;
        }
        // Not the tick that is due now, if that is a newer one: it begins anew.
        await this.#giveUp(found, { ...before, tick: before.tick ?? due.tick });
      }
      await lease.releaseUnused();
    } catch (error) {
      await lease.releaseUnused();
      throw error;
    }
  }

  async #run(lease: HeldLease, found: JobRecordSnapshot, run: TickRun, work: JobWork): Promise<void> {
    const { tick, since } = run;
    const { record: mark } = found;
    const next = this.#nextAfter(tick);
    const begun = await this.#wait.retry(() => this.#register.replace(found.text, { ...mark, run, ...next }));
    if (begun === undefined) {
      await lease.releaseUnused();
      return;
    }
    // Cut short, perhaps. That is no attempt which its process has died of.
    const undone: JobRecord = { ...mark, run: { ...run, attempt: run.attempt - 1 }, ...next };
    // Told to stop while nobody ran who could have heard it; or the store was silent until the lease was over.
    if (this.#isStopped() || !lease.isSafe) {
      await this.#register.replaceWithRetry(begun, undone, this.label);
      await lease.releaseUnused();
      return;
    }
    if (mark.run) this.#tell('takenOver', tick);
    reportUnrunTicks(mark, tick, this.schedule, (what, newest, count) => this.#tell(what, newest, count));
    const began = this.context.clock.mono();
    const failure = await this.#work(lease, tick, work);
    // Whoever has lost the lock could not end: the next one does it, perhaps this process again.
    if (failure && lease.detectLoss()) {
      this.context.telemetry.backgroundError(this.label, failure.error);
      return;
    }
    const ended = since + Math.round(this.context.clock.mono() - began);
    const outcome = failure ? 'failed' : 'done';
    const done: JobRecord = { settled: tick, last: { tick, since, ended, outcome }, ...next };
    // A job that never asked for its signal was not told of the shutdown: if it has returned, it has done all.
    const isCutShort = this.#isStopped() && (failure !== undefined || lease.isSignalUsed);
    const counts = await this.#register.replaceWithRetry(begun, isCutShort ? undone : done, this.label);
    const reason = lease.detectLoss() ?? 'taken';
    if (isCutShort) {
      // The next process is to do it at once, whatever `minHold` says.
      await lease.releaseUnused();
      return;
    }
    await lease[Symbol.asyncDispose]();
    if (failure) this.#tell('failed', tick, 1, failure.error);
    const { key } = this;
    const lost = counts ? undefined : new LockLostError(reason, { key, backend: lease.backend, completed: true });
    this.#wishes.settle(tick, failure ?? (lost && { error: lost }));
  }

  async #work(lease: HeldLease, tick: number, work: JobWork): Promise<{ readonly error: unknown } | undefined> {
    this.#running = lease;
    setTick(lease, tick);
    try {
      await runWithLeases(this.locker, [lease], () => work(lease));
      return undefined;
    } catch (error) {
      return { error };
    } finally {
      this.#running = undefined;
    }
  }

  async #giveUp({ text, now }: JobRecordSnapshot, { tick, since }: TickRun): Promise<void> {
    const last = { tick, since, ended: now, outcome: 'givenUp' as const };
    const given: JobRecord = { settled: tick, last, ...this.#nextAfter(tick) };
    if ((await this.#wait.retry(() => this.#register.replace(text, given))) === undefined) return;
    const what = `was given up: ${String(MOST_ATTEMPTS)} processes have died, or lost the lock, while they ran it.`;
    this.#tell('failed', tick, 1, new Error(`The job ${what}`));
    this.#warn(what);
    this.#wishes.settle(tick);
  }

  #isStopped(): boolean {
    return this.#stop.signal.aborted;
  }

  #nextAfter(tick: number): Pick<JobRecord, 'next'> {
    const next = this.schedule.nextDue(tick);
    return next === undefined ? {} : { next };
  }

  #tell(what: Parameters<LockerContext['telemetry']['tick']>[1], tick: number, count = 1, error?: unknown): void {
    this.context.telemetry.tick(this.label, what, tick, count, error);
  }

  #warn(what: string): void {
    warn('JOB', `The job ${JSON.stringify(this.key)} ${what}`);
  }
}
