/** Counts running operations. It creates a promise only if someone has to wait for them. */
export class PendingWork {
  #count = 0;
  #idle: Promise<void> | undefined;
  #resolveIdle: (() => void) | undefined;

  get isIdle(): boolean {
    return this.#count === 0;
  }

  start(): void {
    this.#count++;
  }

  end(): void {
    if (--this.#count > 0) return;
    this.#resolveIdle?.();
    this.#idle = this.#resolveIdle = undefined;
  }

  waitUntilIdle(): Promise<void> {
    return this.isIdle ? Promise.resolve() : (this.#idle ??= new Promise((resolve) => (this.#resolveIdle = resolve)));
  }
}
