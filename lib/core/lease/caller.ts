/*
 * The views that queues and leases have of a `Call`, and of each other. They are interfaces because this folder may not
 * import `call/` or `queue/`. A "hold" and a "turn" are defined in `held-lease.ts`.
 */

import type { Settings } from '../contract/options.js';

/** A lease, as its call and the calls nested in it see it. */
export interface CallerLease {
  readonly storeKey: string;
  readonly isLive: boolean;
  readonly call: object;
}

/** A lease that a call has acquired for itself, instead of joining it. */
export interface OwnLease extends CallerLease {
  /** Unlike `isLive`, this stays true while the work under a lease that an operator has revoked is stopping. */
  readonly blocksKey: boolean;
  /** Ends the lease as lost, because the time for the shutdown has run out. */
  cutOff(): void;
}

/** The leases that an async context holds: those of one call, linked to those of the enclosing calls. */
export interface HeldScope {
  readonly leases: readonly CallerLease[];
  readonly outer: HeldScope | undefined;
}

/** What queues and leases know about the call that they serve. `Call` implements it. */
export interface Caller {
  /** A `manual` caller releases its leases itself. A `recipe` is a job, a leader, `once()` or `refresh()`. */
  readonly kind: 'callback' | 'manual' | 'recipe';
  readonly settings: Settings;
  /** When the call began, and when its wait ends, in monotonic ms. All its keys share that wait. */
  readonly since: number;
  readonly deadline: number;
  /** Whether the call wants the result of one attempt, limited by the request timeout instead of `deadline`. */
  readonly triesOnce: boolean;
  /**
   * Set during a trial: one attempt, after which the call waits in the usual way, so its refusal is not reported. The
   * value is the monotonic time until which the trial waits for a reply.
   */
  readonly trialUntil: number | undefined;
  /** Whether a shutdown may shorten the wait, as `quiesce()` does. */
  readonly isWaitCapped: boolean;
  /** The leases of the async context in which the call was made. */
  readonly held: HeldScope | undefined;
  /** Identifies the event in whose handler the call was made. */
  readonly eventNumber: number | undefined;
  /** The lease of its own async context that the call waits for, instead of joining it. */
  readonly awaitedLease: CallerLease | undefined;
  /** Whether shutdown has ended the call. It then gets no further lease. */
  readonly isStopped: boolean;
  /** Whether the Observable of a method that has started this call, directly or through an event, holds the key. */
  waitsForOwnObservable(storeKey: string): boolean;
  /** Returns the full keys that the call and its async context hold, innermost first. */
  getHeldKeys(): string[];
  /** Adds a lease. Call `endWork` when it no longer blocks its key. */
  addLease(lease: OwnLease): void;
  /** Keeps the call running until a matching `endWork`, for example while a release is in flight. */
  startWork(): void;
  endWork(): void;
  /**
   * Keeps a running call in its Locker's list until a matching {@link endExtension}, or until shutdown stops the call.
   * Shutdown then also waits for work that follows the release, such as the callbacks of `afterCommit()`.
   */
  extend(): void;
  endExtension(): void;
  /**
   * Removes a waiting call from its Locker's list until {@link resume}, because another call of its method with `batch`
   * runs its items. Shutdown waits for that other call instead.
   */
  suspend(): void;
  resume(): void;
}

/** A call that is waiting for one key. */
export interface WaitingCall {
  /** The key as the caller passed it, without the namespace. */
  readonly key: string;
  readonly call: Caller;
  /** When the wait for this key began, in monotonic ms. */
  readonly since: number;
}

/** The reentrant calls that wait for their turn on a lease. `WaiterList` implements it, so they time out like other waiters. */
export interface TurnQueue {
  readonly size: number;
  readonly errors: { createBusyError(call: Caller, since: number): Error };
  enqueue(key: string, call: Caller): { readonly promise: Promise<void> };
  dequeue(): { resolve(): void } | undefined;
  rejectOverdue(): void;
  rejectAll(error: unknown): void;
}
