import { captureContext } from '../../async-context/root-context.js';
import type { Lease } from '../../lease/lease.js';

/** The callback of a scheduled job. It runs while the job's lock is held. */
export type JobWork = (lease: Lease) => unknown;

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

/** The unsettled ticks of one job that this process is waiting for, oldest first. */
export class PendingTicks {
  #ticks: PendingTick[] = [];

  get oldest(): number | undefined {
    return this.#ticks[0]?.tick;
  }

  /** Returns a promise that settles with the tick. Callers that add the same tick share one promise. */
  add(tick: number, work: JobWork): Promise<void> {
    const existing = this.#ticks.find((pending) => pending.tick === tick);
    if (existing) return existing.settled;
    // `Promise.withResolvers` requires Node 22.
    let resolve!: PendingTick['resolve'];
    let reject!: PendingTick['reject'];
    const settled = new Promise<void>((onResolve, onReject) => {
      resolve = onResolve;
      reject = onReject;
    });
    this.#ticks.push({ tick, work, runInContext: captureContext(), settled, resolve, reject });
    this.#ticks.sort((a, b) => a.tick - b.tick);
    return settled;
  }

  /** Returns the pending ticks up to and including `at`. */
  upTo(at: number): number[] {
    return this.#ticks.filter(({ tick }) => tick <= at).map(({ tick }) => tick);
  }

  /** Returns the newest tick that is due at `now`. Older pending ticks are merged into its run. */
  newestDue(now: number): Pick<PendingTick, 'tick' | 'work' | 'runInContext'> | undefined {
    return this.#ticks.findLast((pending) => pending.tick <= now);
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
