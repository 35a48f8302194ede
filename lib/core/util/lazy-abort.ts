/**
 * An AbortController that creates its signal on first use. Most backends never read the signal, and creating one costs
 * about 1 µs.
 */
export class LazyAbort {
  #callbacks: (() => void)[] | undefined;
  #controller: AbortController | undefined;
  #aborted = false;

  get aborted(): boolean {
    return this.#aborted;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#aborted) this.#controller.abort();
    return this.#controller.signal;
  }

  /** Calls `callback` once on abort, or immediately if already aborted. It does not create the signal. */
  onAbort(callback: () => void): void {
    if (this.#aborted) callback();
    else (this.#callbacks ??= []).push(callback);
  }

  abort(): void {
    if (this.#aborted) return;
    this.#aborted = true;
    this.#controller?.abort();
    for (const callback of this.#callbacks ?? []) callback();
    this.#callbacks = undefined;
  }
}
