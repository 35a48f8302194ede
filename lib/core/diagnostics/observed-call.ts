/*
 * Follows one call from the start of its wait to the end of its hold, for metrics and traces.
 *
 * The `granted` and `released` events cannot do this. They describe single leases, including those that a call acquires
 * and releases again while it collects several keys, and `granted` may be published in the async context of the
 * previous holder. An ObservedCall is created in the caller's own context, and only if something observes the Locker.
 */

import { isLockError, type LostReason } from '../contract/errors.js';
import type { Settings } from '../contract/options.js';
import type { Clock } from '../time/clock.js';
import { type CallEvent, lockChannels, type LockEvent } from './channel.js';

/** How a run of a scheduled job has ended. */
export type RunOutcome = 'done' | 'failed' | 'givenUp';

/** Observes the calls of one Locker. */
export interface LockerObserver {
  /** Called in the caller's async context, before the wait. Returns `undefined` to ignore the call. */
  onCall(source: LockEvent, settings: Settings): CallObserver | undefined;
  /** Called when this process has ended or given up a run of a scheduled job. */
  onRunEnded?(source: LockEvent, outcome: RunOutcome): void;
  /** Called when the Locker has closed. */
  onClose(): void;
}

/** Observes one call. One that is refused, is reentrant or is served by a batch has no hold, so it ends with `onWaitEnded`. */
export interface CallObserver {
  onWaitEnded(event: CallEvent): void;
  /** @param tokens the fencing token of each lease that the call has acquired */
  onHoldStarted?(tokens: readonly bigint[]): void;
  /** Calls `work` and returns its result. Not called for `acquire()`, which has no callback. */
  runWork?(work: () => unknown): unknown;
  /** Called for each run of a method with `batch`, with its number of items. */
  onBatchStarted?(size: number): void;
  onWorkFailed?(error: unknown): void;
  onLeaseLost(reason: LostReason): void;
  /**
   * Called when all leases of the call are lost or their releases have settled. The callback may still be running.
   *
   * @param isUnused whether the lock was released without running the callback, for example because another process
   * had already run the job
   */
  onHoldEnded(heldMs: number, isUnused: boolean): void;
}

/** The part of a lease that an ObservedCall uses. */
export interface ObservableLease {
  readonly token: bigint;
  readonly lostReason: LostReason | undefined;
  /** The call that this lease reports its end to. The lease of a reentrant call does not have this property. */
  observedCall?: ObservedCall | undefined;
}

type Release = Promise<{ readonly released: boolean; readonly reason?: LostReason }>;

export class ObservedCall {
  readonly #observers: CallObserver[] = [];
  readonly #startedAt: number;
  #grantedAt = 0;
  #endedAt = 0;
  #openLeases = 0;
  #hasRunWork = false;

  constructor(
    private readonly clock: Pick<Clock, 'mono'>,
    private readonly source: LockEvent,
    private readonly settings: Settings,
    observers: readonly LockerObserver[],
  ) {
    this.#startedAt = clock.mono() - (settings.queuedMs ?? 0);

    for (const observer of observers) {
      this.#guard(() => {
        const callObserver = observer.onCall(source, settings);
        if (callObserver) this.#observers.push(callObserver);
      });
    }
  }

  onRefused(error: unknown): void {
    this.#endWait(isLockError(error) ? error.code : 'UNKNOWN');
  }

  onGranted(leases: readonly ObservableLease[]): void {
    this.#endWait(undefined);
    const ownLeases = leases.filter((lease) => 'observedCall' in lease);
    if (ownLeases.length === 0 || this.#observers.length === 0) return;
    this.#grantedAt = this.clock.mono();
    this.#openLeases = ownLeases.length;
    this.#notify((observer) => observer.onHoldStarted?.(ownLeases.map(({ token }) => token)));

    for (const lease of ownLeases) {
      // The lease may have been lost before it reached the caller.
      if (lease.lostReason) this.onLeaseLost(lease.lostReason);
      else lease.observedCall = this;
    }
  }

  async runWork<T>(work: () => T): Promise<Awaited<T>> {
    this.#hasRunWork = true;
    let run: () => unknown = work;
    for (const observer of this.#observers) {
      const inner = run;
      run = () => (observer.runWork ? observer.runWork(inner) : inner());
    }

    try {
      return await (run() as T);
    } catch (error) {
      if (this.#openLeases > 0) this.#notify((observer) => observer.onWorkFailed?.(error));
      throw error;
    }
  }

  onBatchStarted(size: number): void {
    this.#notify((observer) => observer.onBatchStarted?.(size));
  }

  onLeaseLost(reason: LostReason): void {
    this.#endedAt = this.clock.mono();
    this.#closeLease(reason, false);
  }

  /** The reply to a release can reveal that the lease had been lost, so the hold is reported after that reply. */
  onLeaseReleased(release: Release, isUnused: boolean): void {
    this.#endedAt = this.clock.mono();
    release.then(
      ({ released, reason = 'taken' }) => this.#closeLease(released ? undefined : reason, isUnused),
      // The code that released the lease reports this error.
      () => this.#closeLease(undefined, isUnused),
    );
  }

  #closeLease(lostReason: LostReason | undefined, isUnused: boolean): void {
    if (lostReason) this.#notify((observer) => observer.onLeaseLost(lostReason));
    if (--this.#openLeases > 0) return;
    const heldMs = this.#endedAt - this.#grantedAt;
    this.#notify((observer) => observer.onHoldEnded(heldMs, isUnused && !this.#hasRunWork));
  }

  #endWait(code: string | undefined): void {
    const { locker, name, backend, label } = this.source;
    const { role } = this.settings;
    const outcome = code === undefined ? 'granted' : 'refused';
    const waitedMs = this.clock.mono() - this.#startedAt;
    const event: CallEvent = { locker, name, backend, label, role, outcome, code, waitedMs };
    lockChannels.call.publish(event);
    this.#notify((observer) => observer.onWaitEnded(event));
  }

  #notify(notify: (observer: CallObserver) => void): void {
    for (const observer of this.#observers) this.#guard(() => notify(observer));
  }

  /** An error in an observer, such as a faulty span processor, must not fail the call or leave its lock held. */
  #guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      lockChannels.trouble.publish({ ...this.source, error });
    }
  }
}
