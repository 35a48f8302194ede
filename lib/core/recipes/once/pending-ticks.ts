import type { Lease } from '../../lease/lease.js';

export type JobWork = (lease: Lease) => unknown;

/** A tick that a timer of this process was set for, and whoever waits for it to be settled. */
interface Wish {
  readonly tick: number;
  readonly work: JobWork;
  readonly settled: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The ticks of one job that this process waits for, in their order. */
export class PendingTicks {
  #all: Wish[] = [];

  /** The tick that is due first. */
  get oldest(): number | undefined {
    return this.#all[0]?.tick;
  }

  /** Several callers may wait for one tick. */
  add(tick: number, work: JobWork): Promise<void> {
    const same = this.#all.find((wish) => wish.tick === tick);
    if (same) return same.settled;
    // As `Promise.withResolvers`, which Node has from version 22 on.
    let resolve!: Wish['resolve'];
    let rejectAll!: Wish['reject'];
    const settled = new Promise<void>((done, failed) => {
      resolve = done;
      rejectAll = failed;
    });
    this.#all.push({ tick, work, settled, resolve, reject: rejectAll });
    this.#all.sort((a, b) => a.tick - b.tick);
    return settled;
  }

  /** The ticks that are not later than `at`. */
  upTo(at: number): number[] {
    return this.#all.filter(({ tick }) => tick <= at).map(({ tick }) => tick);
  }

  /** The last tick that is not later than `now`: those before it are merged into it. */
  newestDue(now: number): Pick<Wish, 'tick' | 'work'> | undefined {
    return this.#all.findLast((wish) => wish.tick <= now);
  }

  /** Nobody waits any more for this tick, or for an earlier one. Their run was one, and its error is told once. */
  settle(tick: number, failure?: { readonly error: unknown }): void {
    const over = this.#all.filter((wish) => wish.tick <= tick);
    this.#all = this.#all.slice(over.length);
    if (failure) over.pop()?.reject(failure.error);
    for (const { resolve } of over) resolve();
  }

  rejectAll(error: unknown): void {
    for (const wish of this.#all.splice(0)) wish.reject(error);
  }
}
