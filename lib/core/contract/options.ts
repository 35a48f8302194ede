import type { LockMode } from './backend.js';
import type { ConfiguredDuration, Duration } from './duration.js';
import type { LockBusyError, LockTimeoutError } from './errors.js';

/** How often a hold may pass from caller to caller of one process before other processes get their chance. */
export interface HandOver<D = Duration> {
  /** Callers served by one grant; default 64, limited by what the store can carry. */
  readonly turns?: number | undefined;
  /** How long one grant may be passed on; default 25 ms. */
  readonly time?: D | undefined;
}

/** How one lock is taken and kept. `D` is {@link Duration} in code, plain text too in configuration. */
export interface LockOptions<D = Duration> {
  /** How long to wait for the key; default 15 s, at most 24 h, 0 = try once. */
  readonly wait?: D | undefined;
  /** Length of the lease, 150 ms to 24 h, default 10 s; renewed by itself as long as the process lives. */
  readonly lease?: D | undefined;
  /** Keep the key at least so long, even if the work is done sooner; at most 24 h. For schedules on skewed clocks. */
  readonly minHold?: D | undefined;
  /** Hold the key at most so long: then the lease is lost, with reason `maxHold`, and the next caller proceeds. */
  readonly maxHold?: D | undefined;
  /**
   * `'exclusive'` (default): one caller at a time. `'shared'`: any number of callers at once, over all processes, and nobody with the
   * exclusive lock meanwhile. For reading what others rebuild.
   */
  readonly mode?: LockMode | undefined;
  /** So many callers at once, over all processes. If they name different numbers, the smallest one counts. */
  readonly permits?: number | undefined;
  /** `false`: every caller goes through the store. */
  readonly handOver?: HandOver<D> | false | undefined;
  /** What keeps keys of different applications apart in one store; no `:` in it. */
  readonly namespace?: string | undefined;
}

/** For calls: the same, and the caller's own way to stop waiting. */
export interface CallOptions extends LockOptions {
  /** Stops waiting when aborted. It does not end a lease that was granted. */
  readonly signal?: AbortSignal | undefined;
  /** Name of this lock in telemetry, instead of its key, whose values would be without bound. */
  readonly label?: string | undefined;
}

/** For leaders, who wait for as long as it takes and hold the key for as long as they can. */
export type LeadOptions = Pick<CallOptions, 'lease' | 'namespace' | 'label'>;

/** For jobs that are done once for each tick. They wait as leaders do. */
export type JobOptions = Pick<CallOptions, 'lease' | 'minHold' | 'maxHold' | 'namespace' | 'label'>;

/** Options of `once()`, for work that is done once. */
export interface OnceOptions extends Pick<CallOptions, 'lease' | 'namespace' | 'label' | 'signal'> {
  /** After this time the work can be done again. Default: never. */
  readonly keep?: Duration | undefined;
}

/** What the key being taken means to the caller: tried once, or waited in vain. */
export type Taken = LockBusyError | LockTimeoutError;

export interface UsingOptions<OnBusy = unknown> extends CallOptions {
  /** When the key stays taken: throw (default), skip the work and return `undefined`, or a function's value. */
  readonly onBusy?: 'throw' | 'skip' | ((busy: Taken) => OnBusy | Promise<OnBusy>) | undefined;
  /** When the lease was lost while the work was done: throw LockLostError (default), or return the result anyway. */
  readonly onLost?: 'throw' | 'return' | undefined;
  /**
   * `false`: the caller gets the result before the store has the key back, a round trip sooner. Another process may find the key taken
   * for that long. Default: true.
   */
  readonly awaitRelease?: boolean | undefined;
}

/** Options as the core works with them: checked, in ms, complete. */
export interface Settings {
  readonly waitMs: number;
  readonly leaseMs: number;
  readonly minHoldMs: number;
  readonly maxHoldMs: number;
  readonly mode: LockMode;
  /** Of the mode `shared`. */
  readonly permits: number;
  readonly turns: number;
  readonly handOverMs: number;
  readonly namespace: string;
  readonly label: string;
  readonly onBusy: UsingOptions['onBusy'] & {};
  readonly onLost: 'throw' | 'return';
  readonly awaitRelease: boolean;
  readonly signal: AbortSignal | undefined;
  /** The caller asks again if it is refused, so nobody is told of that. It waits for the store until then (monotonic). */
  readonly trialUntil?: number;
  /** What the caller holds while it waits. */
  readonly held?: HeldLocks | undefined;
}

/** The locks that the running work holds, innermost first. `Order` is the lock-order checker of the Locker that granted each one. */
export interface HeldLocks<Order = unknown> {
  readonly lease: {
    readonly storeKey: string;
    readonly mode: LockMode;
    readonly isLive: boolean;
    readonly context: { readonly order: Order | undefined };
  };
  readonly outer: HeldLocks<Order> | undefined;
}

/** Module options carry durations from configuration; the same readers check them. */
export type ConfiguredLockOptions = LockOptions<ConfiguredDuration>;
