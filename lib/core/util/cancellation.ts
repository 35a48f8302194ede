import { setMaxListeners } from 'node:events';

/** Ends a wait or a stream: the AbortSignal of a caller, or a Cancellation of this package. */
export type StopSignal = AbortSignal | Cancellation;

/**
 * An AbortController and its signal in one plain object, for a signal that only this package reads. Each locked request
 * has one or two, and the EventTarget of a real signal costs about 4 % of such a request.
 */
export class Cancellation {
  readonly #listeners = new Set<() => void>();
  #isAborted = false;
  #reason: unknown;

  get aborted(): boolean {
    return this.#isAborted;
  }

  get reason(): unknown {
    return this.#reason;
  }

  /** As with an AbortSignal, a listener that is added after the abort is never called. */
  addEventListener(_type: 'abort', listener: () => void): void {
    if (!this.#isAborted) this.#listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.delete(listener);
  }

  /** Only the first call has an effect. */
  abort(reason: unknown): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    this.#reason = reason;

    for (const listener of this.#listeners) listener();
    this.#listeners.clear();
  }
}

/**
 * Calls `listener` when the signal aborts, and immediately if it has already aborted.
 *
 * @returns a function that removes the listener
 */
export function onAbort(signal: StopSignal, listener: () => void): () => void {
  if (signal.aborted) {
    listener();
  } else if (signal instanceof Cancellation) {
    signal.addEventListener('abort', listener);
  } else {
    // Many calls may share one signal, such as that of a shutdown. Each removes its listener, so this is not a leak.
    setMaxListeners(0, signal);
    signal.addEventListener('abort', listener, { once: true });
  }

  return () => signal.removeEventListener('abort', listener);
}
