interface Waiter<T> {
  /** `undefined` if the waiter has no timeout. */
  readonly timer: NodeJS.Timeout | undefined;
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

/**
 * The callers that wait for a session's next connection. Each has its own timeout, and all receive the same connection.
 */
export class ConnectionWaiters<T> {
  readonly #waiters = new Set<Waiter<T>>();

  get size(): number {
    return this.#waiters.size;
  }

  /** Rejects with the result of `createTimeoutError` after `timeoutMs`, which may be `Infinity`. */
  wait(timeoutMs: number, createTimeoutError: () => Error): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const onTimeout = (): void => {
        this.#waiters.delete(waiter);
        reject(createTimeoutError());
      };

      const timer = timeoutMs === Infinity ? undefined : setTimeout(onTimeout, timeoutMs);
      const waiter = { timer, resolve, reject };
      this.#waiters.add(waiter);
    });
  }

  resolve(value: T): void {
    for (const waiter of this.#remove([...this.#waiters])) waiter.resolve(value);
  }

  reject(error: Error): void {
    for (const waiter of this.#remove([...this.#waiters])) waiter.reject(error);
  }

  /** Rejects the waiters that have a timeout. The others keep waiting. */
  rejectTimedWaiters(error: Error): void {
    const timed = [...this.#waiters].filter(({ timer }) => timer !== undefined);
    for (const waiter of this.#remove(timed)) waiter.reject(error);
  }

  #remove(waiters: readonly Waiter<T>[]): readonly Waiter<T>[] {
    for (const waiter of waiters) {
      clearTimeout(waiter.timer);
      this.#waiters.delete(waiter);
    }

    return waiters;
  }
}
