/*
 *     await locks.using('order:7', async () => {
 *       const adding = locks.using('order:7', addItem); // Enters the key's queue, because nothing awaits it.
 *       await loadPrices();
 *       await adding; // The next check sees this, and takes the call out of the queue.
 *     });
 *
 * A check must read the async stack trace of the waiting call, but it starts in a timer of the poller, which has neither
 * the call's async context nor its trace. `bindSlots()` restores the context, and `revealAwaits()` connects the trace.
 */

import { type Reveal, revealAwaits } from '../async-context/async-trace.js';
import { bindSlots } from '../async-context/context-slot.js';
import { LockTimeoutError } from '../contract/errors.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { findJoinableLease, isAwaitedByHolder } from '../lease/joinable-lease.js';
import { findLostLease } from '../lease/lost-holder.js';
import type { KeyQueue } from '../queue/key-queue.js';
import type { ClockTimer } from '../time/clock.js';
import type { AwaitPoller, PolledCall } from './await-poller.js';
import type { Call } from './call.js';
import { CALL_WARNING_MS } from './failed-holder.js';
import { warnAboutCall } from './wait-warnings.js';

/** A nested call that has entered the queue of its holder's key. */
export interface QueueEntry {
  readonly locker: object;
  readonly call: Call;
  readonly holder: InternalLease;
  readonly queue: KeyQueue;
  /** Settles when the queue grants or refuses the key. It never settles once the call has left the queue. */
  readonly turn: Promise<InternalLease>;
  readonly poller: AwaitPoller;
}

/**
 * Waits for the call's turn in the queue, and checks meanwhile whether it has to wait any longer. Call it in the call's async
 * context, and await the result directly.
 *
 * @returns a new lease, or `undefined` if the call has left the queue, because its holder awaits it or has lost the lease
 */
export function waitInQueue(entry: QueueEntry): Promise<InternalLease | undefined> {
  return revealAwaits((reveal) => new QueuedNestedCall(entry, reveal).wait());
}

class QueuedNestedCall implements PolledCall {
  readonly check = bindSlots(() => this.#leaveQueueIfPossible());
  #onLeftQueue: ((noLease: undefined) => void) | undefined;
  #warningTimer: ClockTimer | undefined;

  constructor(
    private readonly entry: QueueEntry,
    private readonly reveal: Reveal,
  ) {}

  async wait(): Promise<InternalLease | undefined> {
    const { turn, poller, holder } = this.entry;
    const leftQueue = new Promise<undefined>((resolve) => (this.#onLeftQueue = resolve));
    this.#startWarningTimer();
    const removeLimit = holder.context.limitNestedWait?.(() => this.#timeOutIfBlockedByHolder());
    poller.add(this);

    try {
      return await Promise.race([turn, leftQueue]);
    } finally {
      poller.delete(this);
      this.#warningTimer?.cancel();
      removeLimit?.();
    }
  }

  /** @returns whether the call has left the queue */
  async #leaveQueueIfPossible(): Promise<boolean> {
    const { queue, call } = this.entry;
    const mayLeave = await this.reveal(this.#mayLeaveQueue());
    // The queue may have granted or refused the key meanwhile.
    const hasLeft = mayLeave && queue.withdraw(call);
    if (hasLeft) this.#onLeftQueue?.(undefined);
    return hasLeft;
  }

  async #mayLeaveQueue(): Promise<boolean> {
    // V8 traces only code that runs after an `await`. By then, `reveal()` has also connected this function to the call.
    await Promise.resolve();

    const { locker, holder, call } = this.entry;
    const lease = findJoinableLease(locker, holder.storeKey);
    if (lease) return isAwaitedByHolder(lease);
    // The call of a holder that has lost its lease leaves the queue in order to throw.
    return findLostLease(locker, holder.storeKey, call.settings) !== undefined;
  }

  #timeOutIfBlockedByHolder(): void {
    const { call, holder, queue } = this.entry;
    // An event has its own limits, and nothing would deliver it again.
    const handlesEvent = call.eventNumber !== holder.call.eventNumber;
    if (handlesEvent || !holder.isLive || holder.hasReentrantCalls) return;

    const waitedMs = holder.context.clock.mono() - call.since;
    const timeout = new LockTimeoutError(waitedMs, { key: holder.storeKey, backend: holder.backend });
    queue.rejectWaiters(timeout, (waiting) => waiting === call);
  }

  #startWarningTimer(): void {
    const { clock } = this.entry.holder.context;
    this.#warningTimer = clock.setTimer(() => void this.#warnIfStillWaiting(), CALL_WARNING_MS);
  }

  async #warnIfStillWaiting(): Promise<void> {
    const { call, holder, poller } = this.entry;
    const hasLeft = await this.check();
    if (hasLeft || !poller.has(this)) return;

    // While joined calls are running, the holder may just not have got to this one.
    if (holder.hasReentrantCalls) this.#startWarningTimer();
    else warnAboutCall(call.settings, holder);
  }
}
