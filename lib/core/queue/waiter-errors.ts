import { abortsOnlyIfBusy } from '../contract/abort-if-busy.js';
import type { Busy } from '../contract/backend.js';
import {
  type HolderHere,
  LockAbortedError,
  LockBusyError,
  LockQuotaError,
  LockShutdownError,
  LockTimeoutError,
} from '../contract/errors.js';
import type { Caller } from '../lease/caller.js';
import type { LockerContext } from '../lease/context.js';

const BUSY: Busy = { busy: true };

/** Describes the caller in this process that has held the key since the given time, if there is one. */
export type DescribeLocalHolder = (since: number) => HolderHere | undefined;

/** Creates the errors with which the waiters for one key are refused or rejected. */
export class WaiterErrors {
  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    private readonly describeLocalHolder: DescribeLocalHolder,
  ) {}

  /** Returns the error that prevents a new caller from waiting, if any. */
  findRefusal({ isStopped, settings: { signal, hasOwnQuota } }: Caller, waitingForKey: number): Error | undefined {
    if (isStopped) return this.createShutdownError();

    const { quota, waiterCounts } = this.context;

    if (waitingForKey >= quota.waitingPerKey && !hasOwnQuota) {
      return new LockQuotaError('callers waiting for this key', quota.waitingPerKey, this.#errorContext);
    }

    if (waiterCounts.inQuota >= quota.waiting && !hasOwnQuota) {
      return new LockQuotaError('callers waiting for locks', quota.waiting, this.#errorContext);
    }

    return signal?.aborted && !abortsOnlyIfBusy(signal) ? this.createAbortedError(signal.reason) : undefined;
  }

  /** @param since when the call began to wait for this key */
  createBusyError(call: Caller, since: number, busy = BUSY): LockBusyError | LockTimeoutError {
    if (call.triesOnce) return new LockBusyError({ ...busy, ...this.#errorContext });

    const { settings, awaitedLease } = call;
    const now = this.context.clock.mono();
    return new LockTimeoutError(now - call.since, {
      ...this.#errorContext,
      holderHere: this.describeLocalHolder(since),
      isOwnContext: awaitedLease?.storeKey === this.storeKey && awaitedLease.isLive,
      isOwnObservable: call.waitsForOwnObservable(this.storeKey),
      isShutdown: this.context.maxWaitMs < settings.waitMs && now < call.deadline,
      held: call.getHeldKeys().filter((key) => key !== this.storeKey),
    });
  }

  createAbortedError(cause: unknown): LockAbortedError {
    return new LockAbortedError(cause === undefined ? this.#errorContext : { ...this.#errorContext, cause });
  }

  createShutdownError(): LockShutdownError {
    return new LockShutdownError(this.#errorContext);
  }

  get #errorContext(): { key: string; backend: string } {
    return { key: this.storeKey, backend: this.context.backend.name };
  }
}
