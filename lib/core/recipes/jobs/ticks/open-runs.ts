/*
 * A process runs the ticks of a job one at a time, so a callback that hangs would stop the job for good. `maxHold` promises
 * that the next caller proceeds, so the first tick after it leaves the current run behind. That run's callback stays open,
 * and `late-runs.ts` records its end if it ever comes.
 */

import type { SkipCause } from '../../../lease/context.js';
import type { HeldLease } from '../../../lease/held-lease.js';
import type { JobSettings } from '../job-settings.js';

/** Includes the current run. Each open run may keep a connection, so a job that always hangs must not collect them. */
const MAX_OPEN_RUNS = 10;
/** Each of these runs keeps a connection of the application's pool, which by default has ten with `pg` and `mysql2`. */
const MAX_OPEN_TRANSACTIONS = 3;

interface CurrentRun {
  readonly lease: HeldLease;
  readonly tick: number;
  readonly leaveBehind: () => void;
  /**
   * The first tick that has become due during the run. It only waits. Ticks count as skipped once a newer one replaces
   * it.
   */
  waitingTick?: number;
}

/** The scheduled runs of one job that have not ended in this process. */
export class OpenRuns {
  #current: CurrentRun | undefined;
  #count = 0;

  constructor(private readonly settings: Readonly<JobSettings>) {}

  /** Resolves when `execution` settles, or when a tick leaves the run behind. */
  waitFor(lease: HeldLease, tick: number, execution: Promise<unknown>): Promise<'ended' | 'leftBehind'> {
    return new Promise((resolve) => {
      const run = { lease, tick, leaveBehind: () => resolve('leftBehind') };
      this.#current = run;
      this.#count++;

      const onEnd = (): void => {
        this.#count--;
        if (this.#current === run) this.#current = undefined;
        resolve('ended');
      };

      execution.then(onEnd, onEnd);
    });
  }

  /** Leaves the current run behind if it may, and otherwise logs why ticks are skipped. */
  onTick(tick: number): void {
    const run = this.#current;
    if (!run || tick <= run.tick) return;

    const { lease } = run;
    run.waitingTick ??= tick;
    // The run has ended, and the backend is slow to record that.
    if (lease.holderState === 'ended' && !lease.hasReentrantCalls) return;

    const cause = this.#findSkipCause(lease);

    if (cause === undefined) {
      this.#current = undefined;
      lease.context.incidents.onRunLeftBehind(lease);
      run.leaveBehind();
    } else if (cause !== 'withinMaxHold' && tick > run.waitingTick) {
      lease.context.incidents.onTicksSkipped(lease, cause);
    }
  }

  /** Returns why a new tick must keep waiting for the current run, or `undefined` if it may leave that run behind. */
  #findSkipCause(lease: HeldLease): SkipCause | 'withinMaxHold' | undefined {
    const { maxHoldMs } = lease.settings;
    // A revoked run normally ends at once. It stays open only if its callback has returned, and its release waits for a
    // nested call.
    const isRevoked = lease.revocationReason !== undefined && lease.holderState === 'ended';
    // The lease may have been lost earlier, for another reason than `maxHold`.
    const isOverdue = lease.context.clock.mono() - lease.grantedAt >= maxHoldMs;

    if (!isOverdue && !isRevoked) {
      if (maxHoldMs < Infinity) return 'withinMaxHold';
      return lease.lostReason ? 'lostWithoutMaxHold' : 'noMaxHold';
    }

    if (this.settings.waitsForCompletion) return 'waitForCompletion';
    if (this.settings.hasTransaction) return this.#count >= MAX_OPEN_TRANSACTIONS ? 'openTransactions' : undefined;
    return this.#count >= MAX_OPEN_RUNS ? 'openRuns' : undefined;
  }
}
