import type { TimerQueue } from '../time/timer-queue.js';
import type { LockOrderChecker } from '../diagnostics/lock-order.js';
import type { BackendClient } from '../backend/backend-client.js';
import type { WaitStrategy } from '../backend/wait-strategy.js';
import type { LostReason } from '../contract/errors.js';
import type { OutageDetector } from '../backend/outage-detector.js';
import type { Caller, TurnQueue, WaitingCall } from './caller.js';
import type { Telemetry } from '../diagnostics/telemetry.js';
import type { StrictMode } from '../diagnostics/strict-mode.js';
import type { WaiterCounts } from './waiter-counts.js';

/**
 * Limits on the locks of one Locker, which cap its memory use. A call that exceeds a limit fails with LockQuotaError.
 */
export interface Quota {
  /** The maximum number of keys that are held or waited for at the same time. Default: 10,000. */
  readonly held: number;
  /**
   * The maximum number of waiting callers across all keys. A caller counts as waiting until it has its lease. Default:
   * 10,000.
   */
  readonly waiting: number;
  /** The maximum number of callers waiting for one key. Default: 1,000. */
  readonly waitingPerKey: number;
}

export const DEFAULT_QUOTA: Quota = { held: 10_000, waiting: 10_000, waitingPerKey: 1_000 };

/**
 * Why the ticks of a job keep waiting for its current run. `lostWithoutMaxHold` means that the run cannot be revoked
 * either, and `openRuns` and `openTransactions` are the limits on runs that have not ended.
 */
export type SkipCause = 'noMaxHold' | 'lostWithoutMaxHold' | 'waitForCompletion' | 'openRuns' | 'openTransactions';

/** Receives the events that heartbeats and logs need. */
export interface IncidentListener<Lease = object> {
  /** A key that had no holder or waiter in this Locker has one now. */
  onKeyUsed(): void;
  onTimeout(storeKey: string, call: Caller, waitedMs: number): void;
  onLost(lease: Lease, reason: LostReason): void;
  /** A leader election or a scheduled job has begun to retry, because it cannot use the backend. */
  onPaused(label: string, error: Error): void;
  /** A newer tick of a job proceeds, although the run with this lease has not ended. */
  onRunLeftBehind(lease: Lease): void;
  onTicksSkipped(lease: Lease, cause: SkipCause): void;
  /** For the first time in a pause from `pauseJob()`, this process has not run a tick of the job. */
  onJobPaused(storeKey: string, reason: string): void;
  /** No process has run this tick of a cron job, and none will. */
  onTickMissed(storeKey: string, tick: number): void;
}

/** The services and counters shared by all local queues and leases of one Locker. */
export interface LockerContext {
  /** The `instance` option. */
  readonly instance: string;
  readonly backend: { readonly name: string };
  readonly client: BackendClient;
  readonly waitStrategy: WaitStrategy;
  readonly outages: OutageDetector;
  readonly clock: TimerQueue;
  readonly telemetry: Telemetry;
  readonly incidents: IncidentListener;
  readonly quota: Quota;
  /** `undefined` if `checkOrder` is off, which is the default in production. */
  readonly order: LockOrderChecker | undefined;
  /** `undefined` if the `strict` option is `false`. */
  readonly strict: StrictMode | undefined;
  readonly counts: { held: number };
  readonly waiterCounts: WaiterCounts;
  /** Creates the queue in which the reentrant calls on one lease wait for each other. */
  createTurnQueue(storeKey: string): TurnQueue;
  /** Returns the calls in the local queues of these keys. */
  findWaiters(storeKeys: ReadonlySet<string>): WaitingCall[];
  /** The upper limit on waits, except those of events. Infinite until the application begins to shut down. */
  maxWaitMs: number;
  isClosed(): boolean;
  /** Whether the calling code is in a transaction of the application. LockModule sets it, because it knows the clients. */
  isInTransaction?: (() => boolean) | undefined;
  /**
   * Lets fake locks end the wait of a nested call for its holder early. It is called when such a wait begins, and the
   * function that it returns when the wait ends.
   */
  limitNestedWait?: ((tryToEnd: () => void) => () => void) | undefined;
}
