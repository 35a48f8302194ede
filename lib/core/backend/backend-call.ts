import type { ClockTimer } from '../time/clock.js';
import { isLockError, LockBackendError, type LockError } from '../contract/errors.js';
import type { RequestClock } from './request-clock.js';

/** Callbacks used instead of a promise, which AsyncLocalStorage would have to track. They must not throw. */
export interface CallHandlers<T> {
  resolve(value: T): void;
  reject(error: LockError): void;
}

/** One request to a backend, with an optional timeout. Calls at most one handler, once, and never synchronously. */
export class BackendCall<T> {
  #handlers: CallHandlers<T> | undefined;
  #timer: ClockTimer | undefined;

  /** @param check Runs when the backend has replied or failed. An error that it throws replaces that outcome. */
  constructor(
    private readonly backend: string,
    private readonly operation: string,
    private readonly key: string | undefined,
    reply: Promise<T>,
    handlers: CallHandlers<T>,
    private readonly check?: () => void,
  ) {
    this.#handlers = handlers;
    reply.then(
      (value) => this.#settleChecked()?.resolve(value),
      (cause: unknown) => this.#settleChecked()?.reject(toLockError(backend, operation, key, cause)),
    );
  }

  /** Fails the call if the backend has not replied within `timeoutMs` from now. */
  startTimeout(clock: RequestClock, timeoutMs: number, onTimeout?: () => void): void {
    if (!this.#handlers) return;

    const failWithTimeout = (): void => {
      const { backend, operation, key } = this;
      const message = `The lock backend did not respond to the ${operation} request within ${String(timeoutMs)} ms. Check that the backend is reachable. If it is only slow, increase \`operationTimeout\`.`;
      onTimeout?.();
      this.#settle()?.reject(new LockBackendError(message, { key, backend, outcome: 'unknown' }));
    };

    this.#timer = clock.startTimeout(timeoutMs, failWithTimeout);
  }

  /** Like {@link #settle}, but if the check fails, rejects the call and returns `undefined`. */
  #settleChecked(): CallHandlers<T> | undefined {
    const handlers = this.#settle();

    try {
      this.check?.();
      return handlers;
    } catch (error) {
      handlers?.reject(toLockError(this.backend, this.operation, this.key, error));
      return undefined;
    }
  }

  /** Cancels the timeout and returns the handlers, or `undefined` if the call has already settled. */
  #settle(): CallHandlers<T> | undefined {
    const handlers = this.#handlers;
    this.#handlers = undefined;
    this.#timer?.cancel();
    return handlers;
  }
}

/** Wraps anything that a driver throws in a LockBackendError. A LockError is returned unchanged. */
export function toLockError(backend: string, operation: string, key: string | undefined, cause: unknown): LockError {
  if (isLockError(cause)) return cause;
  const message = `The ${operation} request to the lock backend failed. Check that the backend is reachable and healthy.`;
  return new LockBackendError(message, { key, backend, cause, outcome: 'unknown' });
}
