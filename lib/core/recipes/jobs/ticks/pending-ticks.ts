import { captureContext } from '../../../async-context/root-context.js';
import type { Lease } from '../../../lease/lease.js';

/** The callback of a scheduled job. It runs while the job's lock is held. */
export type JobWork = (lease: Lease) => unknown;

/** A run can hang for days, and each tick behind it retains its callers and their async context. */
const MAX_PENDING_TICKS = 10;

/** A tick that was triggered in this process, and the promise that its callers await. */
interface PendingTick {
  readonly tick: number;
  readonly work: JobWork;
  /** Runs a callback in the async context of the call that triggered the tick. */
  readonly runInContext: <T>(callback: () => T) => T;
  readonly settled: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export type DueTick = Pick<PendingTick, 'tick' | 'work' | 'runInContext'>;

/**
 * The ticks of one job that were triggered in this process, and that no process has finished yet, oldest first.
 * `TickRunner` settles them, which resolves or rejects the calls that have triggered them.
 */
export class PendingTicks {
  #ticks: PendingTick[] = [];
  /** The tick of the latest run. {@link dropSurplus} keeps it, because its callers wait for the result. */
  #chosenTick: number | undefined;

  get oldest(): number | undefined {
    return this.#ticks[0]?.tick;
  }

  /** Returns a promise that settles with the tick. Callers that add the same tick share one promise. */
  add(tick: number, work: JobWork): Promise<void> {
    // A new tick almost always belongs at the end.
    const index = this.#ticks.findLastIndex((pending) => pending.tick <= tick);
    const previous = this.#ticks[index];
    if (previous?.tick === tick) return previous.settled;

    const { promise: settled, resolve, reject } = Promise.withResolvers<void>();
    this.#ticks.splice(index + 1, 0, { tick, work, runInContext: captureContext(), settled, resolve, reject });
    return settled;
  }

  /**
   * Resolves old ticks beyond the limit, if a newer tick is due at `now` and would run in their place. The oldest tick
   * stays, because it is being processed.
   */
  dropSurplus(now: number): void {
    while (this.#ticks.length > MAX_PENDING_TICKS) {
      const index = this.#ticks[1]?.tick === this.#chosenTick ? 2 : 1;
      const isSuperseded = (this.#ticks[index + 1]?.tick ?? Infinity) <= now;
      if (!isSuperseded) return;
      for (const { resolve } of this.#ticks.splice(index, 1)) resolve();
    }
  }

  /** Returns the pending ticks up to and including `at`. */
  upTo(at: number): number[] {
    return this.#ticks.filter(({ tick }) => tick <= at).map(({ tick }) => tick);
  }

  /** Returns the newest tick that is due at `now`. Older pending ticks are merged into its run. */
  newestDue(now: number): DueTick | undefined {
    return this.#ticks.findLast((pending) => pending.tick <= now);
  }

  /** Like {@link newestDue}, and keeps that tick pending until it is settled. */
  chooseForRun(now: number): DueTick | undefined {
    const due = this.newestDue(now);
    this.#chosenTick = due?.tick;
    return due;
  }

  /** Settles `tick` and all older ticks. They shared one run, so only the newest is rejected with its error. */
  settle(tick: number, failure?: { readonly error: unknown }): void {
    const finished = this.#ticks.filter((pending) => pending.tick <= tick);
    this.#ticks = this.#ticks.slice(finished.length);
    if (failure) finished.pop()?.reject(failure.error);
    for (const { resolve } of finished) resolve();
  }

  /** Moves `tick` and all older ticks to a new list. */
  splitOff(tick: number): PendingTicks {
    const older = new PendingTicks();
    older.#ticks = this.#ticks.splice(0, this.upTo(tick).length);
    return older;
  }

  rejectAll(error: unknown): void {
    for (const pending of this.#ticks.splice(0)) pending.reject(error);
  }
}
