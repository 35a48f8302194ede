import type { TimerQueue } from '../util/timer-queue.js';
import type { ClockTimer } from '../util/clock.js';
import { OPERATION_TIMEOUT_MS } from '../contract/deadline.js';
import { isLockError, LockBackendError, type LockError } from '../contract/errors.js';

/** Callbacks in place of a promise: under AsyncLocalStorage, promises are the largest cost of a lock. They must not throw. */
export interface CallHandlers<T> {
  resolve(value: T): void;
  reject(error: LockError): void;
}

/** One call to a store. It tells its outcome once, and never synchronously. */
export class BackendCall<T> {
  #outcome: CallHandlers<T> | undefined;
  #timer: ClockTimer | undefined;

  constructor(
    private readonly backend: string,
    private readonly operation: string,
    private readonly key: string | undefined,
    answer: Promise<T>,
    outcome: CallHandlers<T>,
  ) {
    this.#outcome = outcome;
    answer.then(
      (value) => this.#end()?.resolve(value),
      (cause: unknown) => this.#end()?.reject(toLockError(backend, operation, key, cause)),
    );
  }

  /** The call fails if the store does not answer within 2 s from now. */
  startTimeout(clock: TimerQueue, onSilence?: () => void): void {
    if (!this.#outcome) return;
    const fallSilent = (): void => {
      const { backend, operation, key } = this;
      const message = `The lock store did not answer ${operation} within ${String(OPERATION_TIMEOUT_MS)} ms. Check that it is reachable.`;
      onSilence?.();
      this.#end()?.reject(new LockBackendError(message, { key, backend, outcome: 'unknown' }));
    };
    this.#timer = clock.at(clock.mono() + OPERATION_TIMEOUT_MS, fallSilent, { afterIo: true });
  }

  #end(): CallHandlers<T> | undefined {
    const outcome = this.#outcome;
    this.#outcome = undefined;
    this.#timer?.cancel();
    return outcome;
  }
}

/** Turns whatever a driver throws into a LockError. */
export function toLockError(backend: string, operation: string, key: string | undefined, cause: unknown): LockError {
  if (isLockError(cause)) return cause;
  const message = `The lock store failed to ${operation}. Check that it is reachable and healthy.`;
  return new LockBackendError(message, { key, backend, cause, outcome: 'unknown' });
}
