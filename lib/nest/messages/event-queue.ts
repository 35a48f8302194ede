// The queues of the backlog (see `backlog.ts`). While a queue "takes turns", only its first event requests the lock.
// `event-wait.ts` explains when a queue does that.

import type { Settings } from '../../core/contract/options.js';
import { systemClock } from '../../core/time/clock.js';
import { Fifo, type FifoEntry } from '../../core/util/fifo.js';

/** An event in the backlog. */
export class Entry implements FifoEntry<Entry> {
  previous: Entry | undefined;
  next: Entry | undefined;
  /** Ends the event's wait, wherever it waits. */
  readonly cancellation = new AbortController();
  readonly since = systemClock.mono();
  #endWait: (() => void) | undefined;

  /** @param isUnacked whether the broker still has the event */
  constructor(
    readonly settings: Settings,
    readonly isUnacked: boolean,
  ) {}

  get signal(): AbortSignal {
    return this.cancellation.signal;
  }

  /** Whether the event is in {@link waitForTurn}, where the Locker does not see it. */
  get isWaitingForTurn(): boolean {
    return this.#endWait !== undefined;
  }

  /** Resolves when the entry becomes the first of its queue, is cancelled, or reaches the monotonic time `deadline`. */
  waitForTurn(deadline: number): Promise<void> {
    return new Promise((resolve) => {
      const endWait = (): void => {
        timer?.cancel();
        this.signal.removeEventListener('abort', endWait);
        this.#endWait = undefined;
        resolve();
      };

      const remainingMs = Math.max(0, Math.ceil(deadline - systemClock.mono()));
      const timer = deadline === Infinity ? undefined : systemClock.setTimer(endWait, remainingMs, true);
      this.#endWait = endWait;
      if (this.signal.aborted) endWait();
      else this.signal.addEventListener('abort', endWait);
    });
  }

  onTurn(): void {
    this.#endWait?.();
  }
}

/** The events that wait for one key, or list of keys. */
export class EventQueue extends Fifo<Entry> {
  #takesTurns: boolean;
  #failure: unknown;
  /** When an event last timed out on a busy lock. The Locker forgets that the key was busy once that event has left. */
  #busyAt = -Infinity;

  /** @param takesTurns whether the queue takes turns from the start. Otherwise it begins to after a failed attempt */
  constructor(takesTurns: boolean) {
    super();
    this.#takesTurns = takesTurns;
  }

  /** Why the latest attempt failed, if the reason was not a busy lock. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Whether the event may request the lock, and start its handler. */
  isTurnOf(entry: Entry): boolean {
    return !this.#takesTurns || entry === this.head;
  }

  /** Call this before an event retries, so that the events behind it cannot overtake it. */
  takeTurns(): void {
    this.#takesTurns = true;
  }

  override remove(entry: Entry): void {
    const wasFirst = entry.previous === undefined;
    super.remove(entry);
    if (wasFirst) this.head?.onTurn();
  }

  /** @param failure `undefined` if the attempt has got the lock, or has found it busy */
  recordAttempt(failure: unknown): void {
    this.#failure = failure;
  }

  recordBusy(at: number): void {
    this.#busyAt = at;
  }

  /** Whether the lock was seen to be busy at some time since this event arrived. */
  wasBusyFor({ since }: Entry): boolean {
    return this.#busyAt >= since;
  }
}
