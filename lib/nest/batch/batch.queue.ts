import type { BatchMember, QueuePlace } from '../../core/contract/batch-member.js';
import { Fifo, type FifoEntry } from '../../core/util/fifo.js';

/** The calls of one method on one instance that are waiting for their lock, by signature. */
export type Groups = Map<string, Fifo<WaitingCall>>;

/** A call of a method with `batch`. While it waits, it is in a group with the calls that may share its run. */
export class WaitingCall implements BatchMember, FifoEntry<WaitingCall> {
  previous: WaitingCall | undefined = undefined;
  next: WaitingCall | undefined = undefined;
  readonly rollbackChecks: BatchMember['rollbackChecks'] = [];
  place: QueuePlace | undefined;
  /** The call's share of the results of its latest run. */
  results: unknown[] | undefined;
  /** The outcome of the holder, if that has served this call. */
  servedWith: PromiseSettledResult<unknown> | undefined;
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
    for (const call of calls.toReversed()) {
      (call.#group = group).unshift(call);
      call.place?.resume();
    }
  }

  /** Lets suspended calls wait again, in their order, each for a run of its own. */
  static resumeSingly(calls: readonly WaitingCall[]): void {
    for (const call of calls.toReversed()) WaitingCall.resume([call]);
  }

  /** The number of its runs that have ended in a deadlock. */
  get deadlocks(): number {
    return this.#deadlocks;
  }

  countDeadlock(): void {
    this.#deadlocks++;
  }

  onQueued(place: QueuePlace): void {
    this.place = place;
    if (this.#group) return;
    this.#group = this.groups.get(this.signature) ?? new Fifo();
    this.groups.set(this.signature, this.#group);
    this.#group.push(this);
  }

  /** Suspends the next calls of the group that fit into this call's run, and returns them. */
  takeAlong(maxItems: number): WaitingCall[] {
    const taken: WaitingCall[] = [];
    let size = this.items.length;
    for (const call of this.#group ?? []) {
      if (call !== this && size + call.items.length > maxItems) break;
      call.leaveGroup();
      if (call === this || !call.place?.suspend()) continue;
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
