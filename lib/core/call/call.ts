import { getEventNumber } from '../async-context/event-handler.js';
import type { Settings } from '../contract/options.js';
import type { ObservedCall } from '../diagnostics/observed-call.js';
import type { Caller, CallerLease, OwnLease } from '../lease/caller.js';
import type { LockerContext } from '../lease/context.js';
import { isKept } from '../lease/kept-scopes.js';
import { getInheritedScopes, getLeaseScope, type LeaseScope } from '../lease/lease-scope.js';
import { findByKey } from '../lease/lease-set.js';
import type { InternalLease } from '../lease/internal-lease.js';
import type { Fifo, FifoEntry } from '../util/fifo.js';

/**
 * One request for one or several keys. It is in its Locker's `CallList`, for which shutdown waits, from its start until
 * it has stopped acquiring, none of its leases blocks a key, and their releases have settled. It then drops its
 * references to the calls that have started it, so that they can be garbage collected. `Caller` documents most members.
 */
export class Call implements Caller, FifoEntry<Call> {
  previous: Call | undefined = undefined;
  next: Call | undefined = undefined;
  readonly since: number;
  deadline: number;
  trialUntil: number | undefined;
  held: LeaseScope | undefined = getLeaseScope();
  #inherited = getInheritedScopes();
  readonly eventNumber = getEventNumber();
  #awaitedLease: CallerLease | undefined = undefined;
  isStopped = false;
  /** The leases that the call has acquired for itself, including those of earlier attempts. */
  readonly leases: OwnLease[] = [];
  /** Counts the acquisition, the leases that block a key, and the releases in flight. */
  #pendingWork = 1;
  #extensions = 0;
  #ended: Promise<void> | undefined;
  #resolveEnded: (() => void) | undefined;
  readonly #observed: ObservedCall | undefined;

  /** Create a call in its caller's async context. Then call either `onGranted` or `onRefused`. */
  constructor(
    private readonly context: LockerContext,
    private readonly list: Fifo<Call>,
    readonly kind: Caller['kind'],
    public settings: Settings,
    /** The position of this call among all calls of its Locker, from 1. */
    readonly number: number,
  ) {
    this.since = context.clock.mono();
    this.deadline = this.since + settings.waitMs;
    this.trialUntil = settings.waitMs === 0 ? settings.trialUntil : undefined;
    this.#observed = context.telemetry.startCall(settings);
    list.push(this);
  }

  get awaitedLease(): CallerLease | undefined {
    return this.#awaitedLease;
  }

  get triesOnce(): boolean {
    return this.settings.waitMs === 0 || this.trialUntil !== undefined;
  }

  /**
   * A shutdown shortens every wait, with two exceptions. An event that has already queued outside the Locker
   * (`queuedMs`) must keep its place in the backend's queue, and its backlog ends that wait instead. A call that waits
   * for the holder that has started it finishes that holder's work.
   */
  get isWaitCapped(): boolean {
    return this.settings.queuedMs === undefined && !this.#awaitedLease;
  }

  /**
   * Records that the call waits for a lease of its own async context, instead of joining it. The record outlasts the wait,
   * because shutdown and the message of a later error need to know that a holder has started this call.
   */
  markWaitingFor(lease: CallerLease): void {
    this.#awaitedLease = lease;
  }

  /** Undoes {@link markWaitingFor}, because the call joins that lease after all. */
  markJoining(): void {
    this.#awaitedLease = undefined;
  }

  /** Runs `attempt` as a trial, which waits for a reply until the monotonic time `until`. */
  async tryOnce<T>(until: number, attempt: () => Promise<T>): Promise<T> {
    this.trialUntil = until;

    try {
      return await attempt();
    } finally {
      this.trialUntil = undefined;
    }
  }

  /** Gives the call a whole new `wait`. */
  restartWait(): void {
    this.deadline = this.context.clock.mono() + this.settings.waitMs;
  }

  onGranted(leases: readonly InternalLease[]): void {
    this.#observed?.onGranted(leases);
    this.endWork();
  }

  onRefused(error: unknown): void {
    this.#observed?.onRefused(error);
    this.endWork();
  }

  waitsForOwnObservable(storeKey: string): boolean {
    const scopes = [...(this.#inherited ?? [])];
    for (let scope = this.held; scope; scope = scope.outer) scopes.push(scope);
    return scopes.some((scope) => isKept(scope) && findByKey(scope.leases, 'storeKey', storeKey)?.isLive);
  }

  getHeldKeys(): string[] {
    const scopes: (readonly CallerLease[])[] = [this.leases];
    for (let scope = this.held; scope; scope = scope.outer) scopes.push(scope.leases);
    const live = scopes.flatMap((leases) => leases.filter(({ isLive }) => isLive).reverse());
    return [...new Set(live.map(({ storeKey }) => storeKey))];
  }

  addLease(lease: OwnLease): void {
    this.leases.push(lease);
    this.#pendingWork++;
  }

  startWork(): void {
    this.#pendingWork++;
  }

  endWork(): void {
    if (--this.#pendingWork > 0) return;
    this.list.remove(this);
    this.held = this.#inherited = this.#awaitedLease = undefined;
    this.#resolveEnded?.();
  }

  extend(): void {
    if (this.#pendingWork > 0 && !this.isStopped && ++this.#extensions === 1) this.startWork();
  }

  endExtension(): void {
    if (this.#extensions === 0) return;
    this.#extensions = this.isStopped ? 0 : this.#extensions - 1;
    if (this.#extensions === 0) this.endWork();
  }

  suspend(): void {
    this.list.remove(this);
    this.#resolveEnded?.();
    this.#ended = undefined;
  }

  resume(): void {
    this.list.push(this);
  }

  /** Only for a call that is still in the list. The promise is created on demand, because only shutdown needs it. */
  waitForEnd(): Promise<void> {
    return (this.#ended ??= new Promise((resolve) => (this.#resolveEnded = resolve)));
  }
}
