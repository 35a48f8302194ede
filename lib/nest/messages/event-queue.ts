import type { Settings } from '../../core/contract/options.js';
import { systemClock } from '../../core/time/clock.js';
import { Fifo, type FifoEntry } from '../../core/util/fifo.js';

/** The abort reason of {@link Entry.recall}. */
export const RECALL = new Error('An earlier event has failed to get the lock.');

/** An event in the backlog. */
export class Entry implements FifoEntry<Entry> {
  previous: Entry | undefined;
  next: Entry | undefined;
  isQueued = true;
  /** Called when the entry becomes the first of its queue. */
  wake: (() => void) | undefined;
  cancellation = new AbortController();
  /** Aborts with `cancellation` or with the caller's signal. */
  signal: AbortSignal;
  readonly since = systemClock.mono();
  #isInLocker = false;

  constructor(
    readonly settings: Settings,
    readonly isUnacked: boolean,
  ) {
    this.signal = this.#createSignal();
  }

  /** Whether the entry waits in the Locker without regard to its place in the queue. */
  get isInLocker(): boolean {
    return this.#isInLocker;
  }

  /** Begins the wait in the Locker. */
  enterLocker(): void {
    this.#isInLocker = true;
  }

  /** Ends the wait in the Locker. */
  recall(): void {
    const { cancellation } = this;
    this.#isInLocker = false;
    if (cancellation.signal.aborted) return;
    this.cancellation = new AbortController();
    this.signal = this.#createSignal();
    cancellation.abort(RECALL);
  }

  #createSignal(): AbortSignal {
    const { signal } = this.cancellation;
    return this.settings.signal ? AbortSignal.any([this.settings.signal, signal]) : signal;
  }
}

/** The events that wait for one key, or list of keys. */
export class EventQueue extends Fifo<Entry> {
  /** Why the latest attempt failed, if the reason was not a busy lock. */
  failure: unknown;
  /** When the wait of an event last ended with the lock busy. The Locker forgets this once that event has left. */
  busyAt = -Infinity;
  isRecalled = false;

  wasBusyFor({ since }: Entry): boolean {
    return this.busyAt >= since;
  }

  recall(): void {
    if (this.isRecalled) return;
    this.isRecalled = true;
    for (const entry of this) entry.recall();
  }
}
