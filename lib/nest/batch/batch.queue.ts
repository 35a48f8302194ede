/*
 * The waiting calls of a method with `batch`. Each has a place in the local queue of its key, like any other call. It is
 * also in a group with the calls that may share its run, so that a holder finds those without searching the queue.
 *
 * A "run" is one execution of the method for the items of several calls. The call that gets the lock, the holder,
 * "takes along" other calls of its group, which suspends their wait. It later "serves" each of them with its results or
 * the run's error, or "resumes" it so that it waits again. Calls may share a run if they have the same "signature",
 * which is built from their key and their other arguments (see `batched.method.ts`).
 *
 * A suspended call neither times out nor gets the lock. Its result follows COMMIT, the release and the callbacks of
 * `afterCommit()`.
 *
 * While other processes compete for the key, a call that arrives during a run gets no local handover from that run, so
 * the next run is fuller.
 */

import type { BatchMember, QueuePlace } from '../../core/contract/batch-member.js';
import { LockLostError } from '../../core/contract/errors.js';
import { Fifo, type FifoEntry } from '../../core/util/fifo.js';

/** The calls of one method on one instance that are waiting for their lock, by signature. */
export type Groups = Map<string, Fifo<WaitingCall>>;

/** A call of a method with `batch`. While it waits, it is in a group with the calls that may share its run. */
export class WaitingCall implements BatchMember, FifoEntry<WaitingCall> {
  previous: WaitingCall | undefined = undefined;
  next: WaitingCall | undefined = undefined;
  readonly rollbackChecks: BatchMember['rollbackChecks'] = [];
  #place: QueuePlace | undefined;
  #results: unknown[] | undefined;
  /** Set once another call has served this one. */
  #holderOutcome: PromiseSettledResult<unknown> | undefined;
  #group: Fifo<WaitingCall> | undefined;
  #deadlocks = 0;

  constructor(
    private readonly groups: Groups,
    private readonly signature: string,
    readonly items: readonly unknown[],
  ) {}

  /** Lets suspended calls wait again, in a group of their own, so that a bad item among them holds up no later call. */
  static resume(calls: readonly WaitingCall[]): void {
    const group = new Fifo<WaitingCall>();

    // Both `unshift()` and the place's `resume()` insert at the front, so going backwards keeps the order of the calls.
    for (const call of calls.toReversed()) {
      call.#group = group;
      group.unshift(call);
      call.#place?.resume();
    }
  }

  /** Lets suspended calls wait again, in their order, each for a run of its own. */
  static resumeSingly(calls: readonly WaitingCall[]): void {
    // Backwards, because each call returns to the front of the queue.
    for (const call of calls.toReversed()) WaitingCall.resume([call]);
  }

  /** The number of its runs that have ended in a deadlock. */
  get deadlocks(): number {
    return this.#deadlocks;
  }

  /** The call's share of the results of its latest run. They count only if that run has committed. */
  get results(): unknown[] | undefined {
    return this.#results;
  }

  get isServed(): boolean {
    return this.#holderOutcome !== undefined;
  }

  recordResults(results: unknown[]): void {
    this.#results = results;
  }

  /**
   * Ends a suspended call whose items the holder has run.
   *
   * This call must get no lease, so the queue rejects it with the served signal (see `isServedSignal()`). `CallRunner`
   * recognises that, and resolves to `undefined` without running the callback.
   */
  serve(holderOutcome: PromiseSettledResult<unknown>): void {
    this.#holderOutcome = holderOutcome;
    this.#place?.serve();
  }

  /** Returns the results of a served call, or throws the error of its holder. */
  getServedResults(): unknown[] | undefined {
    if (this.#holderOutcome?.status === 'rejected') throw withOwnResults(this.#holderOutcome.reason, this.#results);
    return this.#results;
  }

  /** Removes and returns the checks that transactions have added under this call's lease. */
  takeRollbackChecks(): BatchMember['rollbackChecks'] {
    return this.rollbackChecks.splice(0);
  }

  countDeadlock(): void {
    this.#deadlocks++;
  }

  onQueued(place: QueuePlace): void {
    this.#place = place;
    if (this.#group) return;
    this.#group = this.groups.getOrInsertComputed(this.signature, () => new Fifo());
    this.#group.push(this);
  }

  /** Suspends the next calls of the group that fit into this call's run, and returns them. */
  takeAlong(maxItems: number): WaitingCall[] {
    const taken: WaitingCall[] = [];
    let size = this.items.length;
    for (const call of this.#group ?? []) {
      // The holder is still in the group, and `size` already includes its items.
      if (call === this) {
        this.leaveGroup();
        continue;
      }

      if (size + call.items.length > maxItems) break;
      call.leaveGroup();
      // Suspending fails if the call has left the queue or its `wait` has run out. The holder then leaves it alone.
      const isSuspended = call.#place?.suspend() ?? false;
      if (!isSuspended) continue;
      size += call.items.length;
      taken.push(call);
    }

    return taken;
  }

  leaveGroup(): void {
    const group = this.#group;
    this.#group = undefined;
    group?.remove(this);
    if (group?.size === 0 && this.groups.get(this.signature) === group) this.groups.delete(this.signature);
  }
}

/** With `onLost: 'throw'`, the error of a run that has committed holds the results of one call. */
function withOwnResults(error: unknown, result: unknown): unknown {
  if (!(error instanceof LockLostError) || !error.completed) return error;
  const { reason, key, backend, cause } = error;
  return new LockLostError(reason, { key, backend, cause, completed: true, result });
}
